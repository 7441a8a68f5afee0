/** What later versions of buildah do themselves, done to the Dockerfile for one before 1.27. */

import { groupBy } from '../../../common/base/group-by.ts';
import { type Instruction, parseDockerfile } from '../../../common/docker/dockerfile/parser.ts';
import {
  type DockerfileInit,
  type ImageUse,
  imageUses,
  instructionsFor,
  parseFrom,
} from './base-images.ts';

export interface LegacyDockerfile {
  /** Ends with the target stage. */
  readonly text: string;
  /** The word for the image that the target stage descends from. */
  readonly root: string | undefined;
}

interface Stage {
  readonly from: Instruction;
  readonly steps: readonly Instruction[];
  readonly name: string;
  readonly uses: readonly ImageUse[];
}

/**
 * Replaces images and additional contexts with the `ids` of their words, drops the stages that the target
 * does not need, and repeats a HEALTHCHECK that a stage would not inherit from its parent.
 */
export function legacyDockerfile(
  text: string,
  ids: ReadonlyMap<string, string>,
  init: DockerfileInit,
): LegacyDockerfile {
  const dockerfile = parseDockerfile(text);
  const stages = stagesOf(instructionsFor(dockerfile, init.target), imageUses(dockerfile, init));
  const lines = text.split('\n');
  const sourceOf = ({ line, endLine }: Instruction) => lines.slice(line - 1, endLine).join('\n');
  const nameOf = ({ stage, word, reference }: ImageUse) =>
    stages[stage ?? -1]?.name ?? ids.get(word) ?? reference;
  /** The stage itself, then its parent, and so on. */
  const lineage = (stage: Stage | undefined): Stage[] =>
    stage ? [stage, ...lineage(stages[stage.uses[0]?.stage ?? -1])] : [];
  const written = neededStages(stages).flatMap((stage) => {
    const [, ...ancestors] = lineage(stage);
    const healthcheck = ancestors.reverse().flatMap(({ steps }) => steps.filter(isHealthcheck));
    const steps = stage.steps.map((step) => {
      const use = stage.uses.find(({ instruction }) => instruction === step);
      if (step.name !== 'COPY' || !use) return sourceOf(step);
      const flags = step.flags.filter((flag) => !flag.startsWith('--from='));
      return ['COPY', `--from=${nameOf(use)}`, ...flags, step.argument].join(' ');
    });
    const from = `FROM ${nameOf(stage.uses[0] as ImageUse)} AS ${stage.name}`;
    return [from, ...healthcheck.slice(-1).map(sourceOf), ...steps];
  });
  const header = lines.slice(0, (stages[0]?.from.line ?? lines.length + 1) - 1);
  const root = lineage(stages.at(-1)).at(-1)?.uses[0];
  return { text: [...header, ...written, ''].join('\n'), root: root?.word };
}

const isHealthcheck = ({ name }: Instruction): boolean => name === 'HEALTHCHECK';

function stagesOf(instructions: readonly Instruction[], uses: readonly ImageUse[]): Stage[] {
  const starts = instructions.flatMap(({ name }, index) => (name === 'FROM' ? [index] : []));
  const usesOf = groupBy(uses, ({ instruction }) => instruction);
  return starts.map((start, index) => {
    const all = instructions.slice(start, starts[index + 1]);
    const [from, ...steps] = all as [Instruction, ...Instruction[]];
    const name = parseFrom(from).alias ?? `stage-${index}`;
    return { from, steps, name, uses: all.flatMap((one) => usesOf.get(one) ?? []) };
  });
}

/** A stage uses only earlier ones. */
function neededStages(stages: readonly Stage[]): Stage[] {
  const needed = new Set<number | undefined>([stages.length - 1]);
  for (const [index, { uses }] of [...stages.entries()].reverse()) {
    if (needed.has(index)) for (const { stage } of uses) needed.add(stage);
  }
  return stages.filter((_, index) => needed.has(index));
}
