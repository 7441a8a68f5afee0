import type { Clock } from '../../../common/async/clock.ts';
import { deadline } from '../../../common/async/deadline.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import type { KeptCopyNode, KeptCopyPort } from '../../../common/data/kept-copies.ts';
import type { ReadTx } from '../../store/types.ts';
import { requirePort } from '../node-calls.ts';

/** A working node sends heartbeats, and a copy with millions of files takes minutes to walk. */
const IDLE_TIMEOUT_MS = 30_000;
/** Heartbeats continue while a node's disk hangs. */
const CALL_TIMEOUT_MS = 3_600_000;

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
  call: (node: KeptCopyNode) => Promise<T>,
): Promise<T> {
  const idle = new AbortController();
  const onIdle = () =>
    idle.abort(new SwarmError('SWM_TIMEOUT', `no heartbeat for ${IDLE_TIMEOUT_MS / 1_000} s`));
  let timer = clock.setTimer(IDLE_TIMEOUT_MS, onIdle);
  const onHeartbeat = (): void => {
    timer.cancel();
    timer = clock.setTimer(IDLE_TIMEOUT_MS, onIdle);
  };
  const limit = deadline(clock, CALL_TIMEOUT_MS, signal, idle.signal);
  try {
    return await call(requirePort(keptCopies)(nodeId, limit.signal, onHeartbeat));
  } finally {
    timer.cancel();
    limit.cancel();
  }
}
