import { errorReply } from '../fs-helper/reply.ts';
import type { CopyOptions } from '../snapshot/copy-operation.ts';
import { encodeFrame, type Origin } from './frames.ts';
import { receiveChanges } from './receiver.ts';
import { type SendOptions, sendChanges } from './sender.ts';
import { readIndex, rebuildIndex } from './staged-index.ts';
import { packVolume } from './tar-pack.ts';
import { summarize, type TreeSummary } from './tree-summary.ts';

export interface Streams {
  readonly input: AsyncIterable<Buffer>;
  /** Resolves when the reader can take more. */
  readonly write: (chunk: Buffer) => Promise<void>;
}

/** What the transfer process does. All of it uses blocking I/O. */
export const OPERATIONS = {
  summarize: async ({ dir }: { dir: string }) => summarize(dir),

  rebuildIndex: ({ staging }: { staging: string }) => rebuildIndex(staging),

  pack: ({ dir, labels }: { dir: string; labels: Origin['labels'] }, { write }: Streams) =>
    drain(packVolume(dir, labels), write),

  async unpack(
    { dir, replaced }: { dir: string; replaced: string | undefined },
    { input }: Streams,
  ): Promise<Origin['labels']> {
    // Loaded on demand: the start of this process counts towards a move's downtime.
    const { unpackVolume } = await import('./tar-unpack.ts');
    return unpackVolume(dir, input, replaced);
  },

  async snapshot(options: CopyOptions, { input, write }: Streams) {
    const { copyVolumes } = await import('../snapshot/copy-operation.ts');
    return copyVolumes(options, input, write);
  },

  /** A failure travels in the stream, so that the receiver reports its cause. */
  async send(options: SendOptions, { input, write }: Streams): Promise<TreeSummary | undefined> {
    const index = await readIndex(input);
    try {
      return await drain(sendChanges(options, index), write);
    } catch (error) {
      await write(encodeFrame({ op: 'error', reply: errorReply(error) }));
      return undefined;
    }
  },

  receive: ({ staging }: { staging: string }, { input, write }: Streams) =>
    drain(receiveChanges(staging, input), (progress) =>
      write(Buffer.from(`${JSON.stringify(progress)}\n`)),
    ),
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
