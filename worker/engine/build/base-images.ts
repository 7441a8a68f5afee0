import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Platform } from '../../runtime/image/types.ts';

/** An image that a Dockerfile begins with or copies from. */
export interface BaseImage {
  /** As it stands there, with variables. */
  readonly word: string;
  readonly reference: string;
  /** '' is the build's. */
  readonly platform: string;
}

export interface DockerfileInit {
  readonly args: Readonly<Record<string, string>>;
  /** The stage to stop after; '' is the last. */
  readonly target: string;
  readonly host: Platform;
  /** What is built for. */
  readonly platform: Platform;
}

type Values = Record<string, string>;

/** The images that have to be there before a build: all but `scratch` and the stages themselves. */
export function baseImages(dockerfile: string, init: DockerfileInit): BaseImage[] {
  const variables = new Variables(platformVariables(init));
  const found = new Map<string, BaseImage>();
  const stages = new Set<string>();
  const target = init.target.toLowerCase();
  let count = 0;
  const add = (word: string, reference: string, platform = '') => {
    const isInternal = reference === 'scratch' || stages.has(reference.toLowerCase());
    if (!isInternal && !found.has(word)) found.set(word, { word, reference, platform });
  };
  for (const line of instructions(dockerfile)) {
    const [, name = '', rest = ''] = /^(\w+)\s+(.*)$/s.exec(line) ?? [];
    const instruction = name.toUpperCase();
    if (instruction === 'ARG' && count === 0) declare(rest, variables, init.args);
    if (instruction === 'FROM') {
      if (target !== '' && stages.has(target)) break;
      const [, platform = '', word = '', alias] =
        /^(?:--platform=(\S+)\s+)?(\S+)(?:\s+as\s+(\S+))?/i.exec(rest) ?? [];
      add(word, variables.expand(word), variables.expand(platform));
      stages.add(String(count++));
      if (alias) stages.add(alias.toLowerCase());
    }
    const [, from] = FROM_OPTION[instruction]?.exec(rest) ?? [];
    if (from) add(from, from);
  }
  checkLimit(BUILD_LIMITS.baseImages, 'Dockerfile', found.size);
  return [...found.values()];
}

const FROM_OPTION: Readonly<Record<string, RegExp>> = {
  COPY: /^(?:--\S+\s+)*--from=(\S+)/,
  RUN: /^(?:--\S+\s+)*--mount=(?:\S*,)?from=([^,\s]+)/,
};

/** Lines that go on are joined; comments, also between those, are left out. */
function instructions(dockerfile: string): string[] {
  const [, mark = '\\'] = /^[ \t]*#[ \t]*escape[ \t]*=[ \t]*(\S)[ \t]*$/im.exec(dockerfile) ?? [];
  const joined: string[] = [];
  let open = '';
  for (const line of dockerfile.split(/\r?\n/)) {
    if (/^\s*(#|$)/.test(line)) continue;
    const text = line.trimEnd();
    if (text.endsWith(mark)) {
      open += text.slice(0, -1);
      continue;
    }
    joined.push((open + text).trim());
    open = '';
  }
  return open === '' ? joined : [...joined, open.trim()];
}

/** `ARG a b=c`: what the caller gives wins over the default. */
function declare(rest: string, variables: Variables, args: Readonly<Record<string, string>>): void {
  for (const word of rest.match(/(?:[^\s"']+|"[^"]*"|'[^']*')+/g) ?? []) {
    const [, name = '', value] = /^([^=]+)(?:=(.*))?$/s.exec(word) ?? [];
    const given =
      (Object.hasOwn(args, name) ? args[name] : undefined) ??
      (value && variables.expand(value.replace(/["']/g, '')));
    if (given !== undefined) variables.set(name, given);
  }
}

/** The variables of a Dockerfile. Their expansions are counted, since each `ARG a=$a$a` doubles one. */
class Variables {
  readonly #values: Map<string, string>;
  #expanded = 0;

  constructor(values: Values) {
    this.#values = new Map(Object.entries(values));
  }

  set(name: string, value: string): void {
    this.#values.set(name, value);
  }

  /** `$a`, `${a}`, `${a:-b}` and `${a:+b}`. Throws SWM_INVALID_ARGUMENT over the limit. */
  expand(text: string): string {
    // The brace is optional, so that text after an unclosed one is not searched again and again.
    const variable = /\$(?:(\w+)|\{(\w+)(?::?([-+])([^}]*))?(\})?)/g;
    return text.replace(variable, (all, plain, braced, operator, word = '', brace) => {
      if (braced && !brace) return all;
      const value = this.#values.get(plain ?? braced) ?? '';
      const result = operator === '+' ? value && this.expand(word) : value || this.expand(word);
      this.#expanded += result.length;
      checkLimit(BUILD_LIMITS.expansion, 'Dockerfile', this.#expanded);
      return result;
    });
  }
}

function platformVariables({ host, platform }: DockerfileInit): Values {
  return { ...named('BUILD', host), ...named('TARGET', platform) };
}

function named(prefix: string, { architecture, os, variant = '' }: Platform): Values {
  return {
    [`${prefix}PLATFORM`]: [os, architecture, variant].filter(Boolean).join('/'),
    [`${prefix}OS`]: os,
    [`${prefix}ARCH`]: architecture,
    [`${prefix}VARIANT`]: variant,
  };
}
