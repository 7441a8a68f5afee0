import { isSwarmError } from '../../../common/base/errors.ts';
import {
  type Dockerfile,
  dockerfileError,
  flagValues,
  type Instruction,
  splitWords,
} from '../../../common/docker/dockerfile/parser.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { Variables } from '../../runtime/image/dockerfile-variables.ts';
import type { Platform } from '../../runtime/image/store/types.ts';

/** An image that a Dockerfile starts from, copies from or mounts. */
export interface BaseImage {
  /** As written, with variables. */
  readonly word: string;
  readonly reference: string;
  /** '' means the build's. */
  readonly platform: string;
  readonly instruction: Instruction;
}

export interface ImageUse extends BaseImage {
  /** The index of the earlier stage that the reference names, if it does. */
  readonly stage: number | undefined;
}

export interface DockerfileInit {
  readonly args: Readonly<Record<string, string>>;
  /** The stage to stop after; '' means the last. */
  readonly target: string;
  /** The `contextName` of each additional context. One replaces a stage of its name. */
  readonly contexts?: ReadonlySet<string>;
  readonly host: Platform;
  /** The target platform. */
  readonly platform: Platform;
}

/** One spelling for `alpine` and `docker.io/library/alpine:latest`. */
export const contextName = (name: string): string =>
  name.toLowerCase().replace(/^docker\.io\/(library\/)?|:latest$/g, '');

/** The instructions up to the end of the target stage. */
export function instructionsFor({ instructions }: Dockerfile, target: string): Instruction[] {
  const isFrom = ({ name }: Instruction) => name === 'FROM';
  const start = instructions.findIndex(
    (one) => isFrom(one) && one.argument.toLowerCase().split(/\s+/)[2] === target.toLowerCase(),
  );
  const end = instructions.findIndex((one, index) => start >= 0 && index > start && isFrom(one));
  return instructions.slice(0, end < 0 ? undefined : end);
}

/**
 * Each use of an image that must be present before the build: all but `scratch` and the stages.
 * Throws SWM_INVALID_ARGUMENT.
 */
export function baseImages(dockerfile: Dockerfile, init: DockerfileInit): BaseImage[] {
  const found = imageUses(dockerfile, init).filter(
    ({ reference, stage }) => stage === undefined && reference.toLowerCase() !== 'scratch',
  );
  const distinct = new Set(found.map(({ word, platform }) => `${word} ${platform}`));
  checkLimit(BUILD_LIMITS.baseImages, 'Dockerfile', distinct.size);
  return found;
}

/** Each use of an image or a stage, in order. Throws SWM_INVALID_ARGUMENT. */
export function imageUses(dockerfile: Dockerfile, init: DockerfileInit): ImageUse[] {
  const variables = new Variables(Object.entries(platformVariables(init)), dockerfile.escape);
  const found: ImageUse[] = [];
  const stages = new Map<string, number>();
  let count = 0;
  const add = (base: BaseImage) => {
    found.push({ ...base, stage: stages.get(base.reference.toLowerCase()) });
  };
  const visit = (instruction: Instruction) => {
    const { name, argument, flags } = instruction;
    if (name === 'ARG' && count === 0) {
      declareArguments(splitWords(argument, dockerfile.escape), variables, init.args);
    }
    if (name === 'FROM') {
      const { word, alias } = parseFrom(instruction);
      const reference = variables.expand(word);
      if (reference === '')
        throw dockerfileError(instruction.line, `the base name ${word} is blank`);
      const platform = variables.expand(flagValues(flags, 'platform')[0] ?? '');
      add({ word, reference, platform, instruction });
      if (alias && !init.contexts?.has(contextName(alias))) stages.set(alias.toLowerCase(), count);
      stages.set(String(count), count++);
    }
    for (const word of sourcesOf(instruction)) {
      add({ word, reference: variables.expand(word), platform: '', instruction });
    }
  };
  for (const instruction of instructionsFor(dockerfile, init.target)) atLine(instruction, visit);
  return found;
}

/** The stage that each FROM names through a variable. buildah 1.28 would skip such a stage as unused. */
export function parentStages(
  dockerfile: Dockerfile,
  init: DockerfileInit,
): [Instruction, string][] {
  return imageUses(dockerfile, init)
    .filter(
      ({ instruction, stage, word }) =>
        instruction.name === 'FROM' && stage !== undefined && word.includes('$'),
    )
    .map(({ instruction, reference }) => [instruction, reference]);
}

/** `ARG a b=c`: a build argument overrides the default. */
export function declareArguments(
  words: readonly string[],
  variables: Variables,
  args: Readonly<Record<string, string>>,
): void {
  for (const word of words) {
    const [, name = '', fallback] = /^([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const value = Object.hasOwn(args, name) ? args[name] : fallback && variables.expand(fallback);
    if (value !== undefined) variables.set(name, value);
  }
}

/**
 * buildah maps each image name to one image. A `FROM` that needs another platform of the same name
 * is rewritten to that image's ID, keeping the line numbers.
 */
export function withImageIds(text: string, ids: ReadonlyMap<Instruction, string>): string {
  const lines = text.split('\n');
  for (const [instruction, id] of ids) {
    const { flags, line, endLine } = instruction;
    const { alias } = parseFrom(instruction);
    lines.fill('', line, endLine);
    lines[line - 1] = ['FROM', ...flags, id, ...(alias ? ['AS', alias] : [])].join(' ');
  }
  return lines.join('\n');
}

export function parseFrom({ argument, line }: Instruction): {
  word: string;
  alias: string | undefined;
} {
  const [, word, alias] = /^(\S+)(?:\s+as\s+(\S+))?$/i.exec(argument) ?? [];
  if (word === undefined) throw dockerfileError(line, 'expected FROM IMAGE [AS NAME]');
  return { word, alias };
}

function sourcesOf({ name, flags }: Instruction): string[] {
  if (name === 'COPY') return flagValues(flags, 'from').filter(Boolean);
  const fields = name === 'RUN' ? flagValues(flags, 'mount').flatMap((one) => one.split(',')) : [];
  return fields.flatMap((field) => /^from=(.+)$/i.exec(field)?.[1] ?? []);
}

/** Adds the line to an expansion error. */
function atLine(instruction: Instruction, visit: (instruction: Instruction) => void): void {
  try {
    visit(instruction);
  } catch (error) {
    const lacksLine = isSwarmError(error) && !error.message.includes('Dockerfile');
    throw lacksLine ? dockerfileError(instruction.line, error.message) : error;
  }
}

export function platformVariables({ host, platform }: DockerfileInit): Record<string, string> {
  return { ...named('BUILD', host), ...named('TARGET', platform) };
}

function named(prefix: string, { architecture, os, variant = '' }: Platform) {
  return {
    [`${prefix}PLATFORM`]: [os, architecture, variant].filter(Boolean).join('/'),
    [`${prefix}OS`]: os,
    [`${prefix}ARCH`]: architecture,
    [`${prefix}VARIANT`]: variant,
  };
}
