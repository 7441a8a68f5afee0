import type { Clock } from '../../../common/async/clock.ts';
import { deadline } from '../../../common/async/deadline.ts';
import type { KeptCopyNode, KeptCopyPort } from '../../../common/data/kept-copies.ts';
import type { ReadTx } from '../../store/types.ts';
import { requirePort } from '../node-calls.ts';

/** For a call that visits a copy's files without reading them. */
export const WALK_TIMEOUT_MS = 30_000;
/** For a call that reads or deletes them. */
export const FILES_TIMEOUT_MS = 3_600_000;

export interface KeptContext {
  /** Must fail on a manager that is cut off, whose records may be outdated. */
  readonly read: <T>(view: (tx: ReadTx) => T) => Promise<T>;
  readonly clock: Clock;
  readonly keptCopies?: KeptCopyPort | undefined;
  readonly signal?: AbortSignal | undefined;
}

export async function onNode<T>(
  { clock, keptCopies, signal }: KeptContext,
  nodeId: string,
  timeoutMs: number,
  call: (node: KeptCopyNode) => Promise<T>,
): Promise<T> {
  const limit = deadline(clock, timeoutMs, signal);
  try {
    return await call(requirePort(keptCopies)(nodeId, limit.signal));
  } finally {
    limit.cancel();
  }
}
