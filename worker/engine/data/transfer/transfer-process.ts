import { extname } from 'node:path';
import { unlessAborted } from '../../../../common/async/abort.ts';
import { HelperProcess } from '../../files/helper/helper-process.ts';
import { resultOf } from '../../files/helper/reply.ts';
import type { ArgumentsOf, OperationName, ResultOf } from '../process-operations.ts';

/** Beside this module in the sources, in dist/ and in the bundle. */
const PROGRAM = new URL(`./transfer-main${extname(import.meta.url)}`, import.meta.url);

export interface OperationIo {
  readonly signal: AbortSignal;
  readonly input?: AsyncIterable<Buffer>;
  /** Resolves when the reader can take more. */
  readonly write?: (chunk: Buffer) => Promise<void>;
}

/** Runs an operation in a child process, which can change nothing more once this settles. */
export async function runOperation<N extends OperationName>(
  name: N,
  args: ArgumentsOf<N>,
  { input, signal, write }: OperationIo,
): Promise<ResultOf<N>> {
  signal.throwIfAborted();
  const helper = new HelperProcess({ name, args }, input, PROGRAM);
  const forward = async () => {
    for await (const chunk of helper.output(signal)) await write?.(chunk);
  };
  try {
    const [reply] = await unlessAborted(Promise.all([helper.reply, forward()]), signal);
    return resultOf(reply) as ResultOf<N>;
  } finally {
    helper.kill();
    await helper.done;
  }
}

export type RunOperation = typeof runOperation;
