import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { Trigger } from '../../common/async/trigger.ts';
import { SwarmError } from '../../common/errors.ts';
import { stopTimeoutMs } from '../orchestrator/start-times.ts';
import { taskName } from '../store/task-name.ts';
import type { Store } from '../store/types.ts';
import { type Copy, tasksMounting } from './holds.ts';

/** Resolves once no task uses the held `copies`. Rejects with SWM_TIMEOUT after the tasks' stop timeout. */
export async function waitUntilStopped(
  { store, clock }: { readonly store: Pick<Store, 'view' | 'subscribe'>; readonly clock: Clock },
  copies: readonly Copy[],
  signal: AbortSignal,
): Promise<void> {
  const running = () => store.view((tx) => copies.flatMap((copy) => tasksMounting(tx, copy)));
  const nodeIds = new Set(copies.map(({ nodeId }) => nodeId));
  const changed = new Trigger();
  const unsubscribe = store.subscribe(({ changes, restored }) => {
    const isRelevant = changes.some(
      (change) => change.kind === 'task' && nodeIds.has(change.object.nodeId),
    );
    if (isRelevant || restored) changed.fire();
  });
  const ms = Math.max(0, ...running().map(stopTimeoutMs));
  const late = () => {
    const names = [...new Set(running().map(taskName))].join(', ');
    return new SwarmError('SWM_TIMEOUT', `tasks did not stop within ${ms / 1_000} s: ${names}`, {
      hint: 'A running job is not interrupted: try again when it has finished.',
    });
  };
  try {
    await within(clock, { ms, late, signal }, async (limit) => {
      while (running().length > 0) await changed.wait(limit);
    });
  } finally {
    unsubscribe();
  }
}
