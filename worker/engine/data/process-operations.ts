import { createReadStream } from 'node:fs';
import { readJsonLines } from '../../../common/async/json-lines.ts';
import { TRANSFER_LIMITS } from '../../../common/limits/engine.ts';
import { errorReply } from '../files/helper/reply.ts';
import type { CopyOptions } from './snapshot/copy-operation.ts';
import { encodeFrame, type Origin, type ProbeAnswer } from './transfer/frames.ts';
import { receiveStandby, replayJournal, type StandbyPass } from './transfer/receive/journal.ts';
import { receiveChanges } from './transfer/receive/receiver.ts';
import { seedCopy } from './transfer/receive/seed.ts';
import { type SendOptions, sendChanges } from './transfer/send/sender.ts';
import {
  indexPath,
  readIndex,
  rebuildIndex,
  takeIndex,
  takeLine,
} from './transfer/staged-index.ts';
import { packVolume } from './transfer/tar/pack.ts';
import { summarize, type TreeSummary } from './transfer/tree-summary.ts';

const HEARTBEAT_MS = 5_000;

export interface Streams {
  readonly input: AsyncIterable<Buffer>;
  /** Resolves when the reader can take more. */
  readonly write: (chunk: Buffer) => Promise<void>;
}

interface SendArguments extends Pick<SendOptions, 'dir' | 'isFinal' | 'origin'> {
  readonly hasProbes: boolean;
  /** The parent of `dir`, if that is a snapshot. */
  readonly snapshotDir?: string;
}

/** What the transfer process does. All of it uses blocking I/O. */
export const OPERATIONS = {
  summarize: async ({ dir }: { dir: string }) => summarize(dir),

  async scan({ dir, withContent }: { dir: string; withContent: boolean }) {
    const { scanTree } = await import('./kept/scan-tree.ts');
    return scanTree(dir, withContent);
  },

  rebuildIndex: ({ hasProbes, staging }: { staging: string; hasProbes: boolean }) =>
    rebuildIndex(staging, hasProbes),

  seed: ({ from, to }: { from: string; to: string }) => seedCopy(from, to),

  pack: ({ dir, labels }: { dir: string; labels: Origin['labels'] }, { write }: Streams) =>
    drain(packVolume(dir, labels), write),

  async unpack(
    { dir, replaced }: { dir: string; replaced: string | undefined },
    { input }: Streams,
  ): Promise<Origin['labels']> {
    // Loaded on demand: the start of this process counts towards a move's downtime.
    const { unpackVolume } = await import('./transfer/tar/unpack.ts');
    return unpackVolume(dir, input, replaced);
  },

  async snapshot(options: CopyOptions, { input, write }: Streams) {
    const { copyVolumes } = await import('./snapshot/copy-operation.ts');
    return copyVolumes(options, input, write);
  },

  /** A failure travels in the stream, so that the receiver reports its cause. */
  async send(
    { hasProbes, snapshotDir, ...options }: SendArguments,
    { input, write }: Streams,
  ): Promise<TreeSummary | undefined> {
    // The answers that follow the index grow with the changes, and are not kept.
    const allowance = { bytes: TRANSFER_LIMITS.index.max as number };
    const lines = readJsonLines(within(allowance, input));
    const index = await takeIndex(lines);
    const answer = () => {
      allowance.bytes = TRANSFER_LIMITS.record.max;
      return takeLine<ProbeAnswer>(lines);
    };
    try {
      const snapshot = snapshotDir
        ? await readIndex(createReadStream(indexPath(snapshotDir)))
        : undefined;
      const nextAnswer = hasProbes ? answer : undefined;
      return await drain(sendChanges({ ...options, nextAnswer, snapshot }, index), write);
    } catch (error) {
      await write(encodeFrame({ op: 'error', reply: errorReply(error) }));
      return undefined;
    } finally {
      // A response that ends before its request would break the connection.
      await drain(lines, () => {});
    }
  },

  receive: ({ staging }: { staging: string }, { input, write }: Streams) =>
    drain(receiveChanges(staging, input, { onWork: heartbeat(write) }), asLines(write)),

  receiveStandby: (args: StandbyPass, { input, write }: Streams) =>
    drain(receiveStandby(args, input), asLines(write)),

  replayJournal: ({ dir, journal }: { dir: string; journal: string }) =>
    drain(replayJournal(dir, journal), () => {}),
};

export type OperationName = keyof typeof OPERATIONS;
export type ArgumentsOf<N extends OperationName> = Parameters<(typeof OPERATIONS)[N]>[0];
export type ResultOf<N extends OperationName> = Awaited<ReturnType<(typeof OPERATIONS)[N]>>;

/** Passes on the values of a generator, and returns its result. */
export async function drain<T, R>(
  values: Generator<T, R> | AsyncGenerator<T, R>,
  each: (value: T) => unknown,
): Promise<R> {
  for (;;) {
    const next = await values.next();
    if (next.done) return next.value;
    await each(next.value);
  }
}

function asLines(write: Streams['write']): (value: unknown) => Promise<void> {
  return (value) => write(Buffer.from(`${JSON.stringify(value)}\n`));
}

async function* within(
  allowance: { bytes: number },
  input: AsyncIterable<Buffer>,
): AsyncGenerator<Buffer> {
  for await (const chunk of input) {
    allowance.bytes -= chunk.length;
    if (allowance.bytes < 0) throw new Error("the target's index or answer is too large");
    yield chunk;
  }
}

/** Keeps the leader from seeing a stall. A short write to a pipe needs no turn of the event loop. */
function heartbeat(write: Streams['write']): () => void {
  let lastAt = performance.now();
  return () => {
    if (performance.now() - lastAt < HEARTBEAT_MS) return;
    lastAt = performance.now();
    asLines(write)({}).catch(() => {});
  };
}
