import { setImmediate } from 'node:timers/promises';

/**
 * Yields to the event loop; resolves when long-running work may continue. `what` names the work for
 * the event loop monitor.
 */
export type YieldTurn = (what?: string) => Promise<void>;

/** Resolves in the next event loop iteration, together with all other waiters. */
export const nextTurn: YieldTurn = () => setImmediate();
