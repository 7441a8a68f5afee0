/**
 * buildah finds a COPY in its cache only by copying the files again. A stage is therefore split after a
 * large COPY: the first part is an image of its own, keyed by the manifest, and the rest starts FROM it.
 */
import { createHash } from 'node:crypto';
import { posix } from 'node:path';
import type { Steps } from '../../../common/async/time-slices.ts';
import {
  type ContextEntry,
  type ContextManifest,
  digestOf,
  encodeEntry,
} from '../../../common/docker/build/context-manifest.ts';
import {
  flagValues,
  type Instruction,
  jsonList,
  parseDockerfile,
} from '../../../common/docker/dockerfile/parser.ts';
import { encodeUtf8 } from '../../../common/formats/tar/entry.ts';
import { instructionsFor, parseFrom, withImageIds } from './base-images.ts';

/** Copying less is faster than starting buildah once more. */
const LARGE_BYTES = 8 * 1024 * 1024;
/** Creating a file takes about as long as copying this much. */
const ENTRY_BYTES = 16 * 1024;
/** An image holds their whole effect. Not so CMD, for one: a later ENTRYPOINT resets an inherited CMD. */
const INHERITED = new Set(['COPY', 'ENV', 'EXPOSE', 'LABEL', 'RUN', 'USER', 'WORKDIR']);
const SELF_CONTAINED_FLAG = /^--(chown=|chmod=|network=|mount=type=(secret|tmpfs),)/;

export interface Checkpoint {
  /** Covers the base image, the instructions and the copied files, but no build option. */
  readonly key: string;
  /** The Dockerfile of the first part. */
  readonly text: string;
  /** The line of its FROM, and that of its last COPY. */
  readonly lines: readonly [number, number];
  /** The Dockerfile of the rest, with the same line numbers. */
  resume(imageId: string): string;
}

export interface CheckpointInit {
  readonly manifest: ContextManifest;
  readonly target: string;
  /** By line, the image ID of each FROM whose stage may be split. */
  readonly bases: ReadonlyMap<number, string>;
}

export function* nextCheckpoint(text: string, init: CheckpointInit): Steps<Checkpoint | undefined> {
  const instructions = instructionsFor(parseDockerfile(text), init.target);
  const starts = instructions.flatMap(({ name }, index) => (name === 'FROM' ? [index] : []));
  const stages = starts.map((start, index) => instructions.slice(start, starts[index + 1]));
  for (const [from, ...steps] of neededStages(stages)) {
    const base = from && init.bases.get(from.line);
    const found = base && (yield* largePrefix(steps, init.manifest));
    if (!from || !found) continue;
    const { digests, prefix } = found;
    const last = prefix.at(-1) as Instruction;
    const lines = text.split('\n');
    const header = lines.slice(0, (stages[0]?.[0] ?? from).line - 1);
    const first = [...header, ...lines.slice(from.line - 1, last.endLine), ''].join('\n');
    for (const { name, line, endLine } of prefix)
      if (name !== 'ARG') lines.fill('', line - 1, endLine);
    return {
      key: digestOf(JSON.stringify([base, first, digests])),
      text: first,
      lines: [from.line, last.endLine],
      resume: (id) => withImageIds(lines.join('\n'), new Map([[from, id]])),
    };
  }
  return undefined;
}

/** The last stage and those that it plainly depends on: buildah skips unused stages. */
function neededStages(stages: readonly Instruction[][]): Instruction[][] {
  const used = new Set([`${stages.length - 1}`]);
  const needed: Instruction[][] = [];
  for (const [index, stage] of [...stages.entries()].reverse()) {
    const { alias = '', word } = parseFrom(stage[0] as Instruction);
    if (!used.has(`${index}`) && !used.delete(alias)) continue;
    needed.push(stage);
    for (const name of [word, ...stage.flatMap(({ flags }) => flagValues(flags, 'from'))])
      used.add(name);
  }
  return needed.reverse();
}

/** The steps up to the first large COPY, unless that is the last one, which most changes invalidate. */
function* largePrefix(
  steps: readonly Instruction[],
  manifest: ContextManifest,
): Steps<{ prefix: Instruction[]; digests: string[] } | undefined> {
  const lastCopy = steps.findLastIndex(({ name }) => name === 'COPY' || name === 'ADD');
  const digests: string[] = [];
  const args: string[] = [];
  for (const [index, step] of steps.slice(0, Math.max(lastCopy, 0)).entries()) {
    if (!survivesSplit(step, args)) return undefined;
    if (step.name === 'ARG') args.push(step.argument.split('=')[0] as string);
    yield;
    if (step.name !== 'COPY') continue;
    const copied = yield* copiedFiles(step, manifest);
    if (!copied) return undefined;
    digests.push(copied.digest);
    if (copied.bytes >= LARGE_BYTES) return { prefix: steps.slice(0, index + 1), digests };
  }
  return undefined;
}

/** An ARG is repeated in the second part, so its value must not depend on its place among the ENVs. */
function survivesSplit(
  { argument, flags, hasHeredoc, name }: Instruction,
  args: readonly string[],
): boolean {
  if (name === 'ARG') return /^\w+(=[^$\s]*)?$/.test(argument);
  if (name === 'ENV' && args.some((one) => argument.includes(one))) return false;
  return (
    INHERITED.has(name) && !hasHeredoc && flags.every((flag) => SELF_CONTAINED_FLAG.test(flag))
  );
}

/** Covers at least the files that a COPY reads. Undefined if variables or symlinks decide which. */
function* copiedFiles(
  { argument }: Instruction,
  manifest: ContextManifest,
): Steps<{ digest: string; bytes: number } | undefined> {
  const hash = createHash('sha256');
  let bytes = 0;
  for (const source of (jsonList(argument) ?? argument.split(/[ \t]+/)).slice(0, -1)) {
    if (/[$"'`\\\s]|\.\./.test(source)) return undefined;
    const pattern = encodeUtf8(posix.resolve('/', source).slice(1));
    const [literal = ''] = pattern.split(/[*?[]/, 1);
    const isGlob = literal !== pattern;
    const prefix = isGlob || literal === '' ? literal : `${literal}/`;
    for (const entry of manifest.values()) {
      yield;
      const isCopied = entry.path === literal || entry.path.startsWith(prefix);
      if (
        isFollowed(entry, manifest) &&
        ((isGlob && isCopied) || prefix.startsWith(`${entry.path}/`))
      )
        return undefined;
      if (!isCopied) continue;
      hash.update(encodeEntry(entry));
      bytes += entry.size + ENTRY_BYTES;
    }
  }
  return { digest: hash.digest('hex'), bytes };
}

function isFollowed({ target, type }: ContextEntry, manifest: ContextManifest): boolean {
  return type === 'symlink' || (type === 'link' && manifest.get(target)?.type !== 'file');
}
