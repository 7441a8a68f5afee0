import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { conflict, SwarmError } from '../../../common/base/errors.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { taskName } from '../../model/tasks/task-name.ts';
import { stopTimeoutMs } from '../../model/tasks/tasks.ts';
import { slotOf } from '../../model/volumes/holds.ts';
import type { ReadTx, Store, StoreChange } from '../../store/types.ts';
import { type Copy, tasksMounting } from './holds.ts';

export interface WaitComponents {
  readonly store: Pick<Store, 'view' | 'subscribe'>;
  readonly clock: Clock;
}

const REPORT_TIMEOUT_MS = 30_000;
/** A job that was there first gets a moment. Once data is staged, waiting is cheaper than starting over. */
export const JOB_TIMEOUT_MS = { unstaged: 10_000, staged: 600_000 };

/** Resolves once no task uses the held `copies`. Rejects with SWM_TIMEOUT after the tasks' stop timeout. */
export function waitUntilStopped(
  components: WaitComponents,
  copies: readonly Copy[],
  signal: AbortSignal,
): Promise<void> {
  const running = () =>
    components.store.view((tx) => copies.flatMap((copy) => tasksMounting(tx, copy)));
  const nodeIds = new Set(copies.map(({ nodeId }) => nodeId));
  const ms = Math.max(0, ...running().map(stopTimeoutMs));
  const late = () => {
    const names = [...new Set(running().map(taskName))].join(', ');
    return new SwarmError('SWM_TIMEOUT', `tasks did not stop within ${ms / 1_000} s: ${names}`, {
      hint: 'A running job is not interrupted: try again when it has finished.',
    });
  };
  return waitUntil(
    components,
    { ms, late, signal },
    {
      holds: () => running().length === 0,
      dependsOn: (change) => change.kind === 'task' && nodeIds.has(change.object.nodeId),
    },
  );
}

/** Resolves once no job runs with the copies. A hold lets jobs run on, and would stop the services for nothing. */
export function waitForJobs(
  components: WaitComponents,
  copies: readonly Copy[],
  { ms, signal }: { readonly ms: number; readonly signal: AbortSignal },
): Promise<void> {
  const running = () =>
    components.store
      .view((tx) => copies.flatMap((copy) => tasksMounting(tx, copy)))
      .find(({ desiredState }) => desiredState === TaskState.COMPLETE);
  const late = () => {
    const task = running();
    const job = task ? slotOf(task).service : '';
    return conflict(
      `a run of the job ${job} is using volume ${copies.map(({ volume }) => volume).join(', ')}`,
      `Nothing was stopped. Try again when it has finished: "swarmctl service ps ${job}" shows it.`,
    );
  };
  return waitUntil(
    components,
    { ms, late, signal },
    { holds: () => !running(), dependsOn: ({ kind }) => kind === 'task' },
  );
}

/** Resolves once the nodes' reports of their volumes satisfy `isReported`. */
export function waitUntilReported(
  components: WaitComponents,
  isReported: (tx: ReadTx) => boolean,
  signal: AbortSignal,
): Promise<void> {
  const ms = REPORT_TIMEOUT_MS;
  const late = () =>
    new SwarmError('SWM_TIMEOUT', `the nodes did not report their copies within ${ms / 1_000} s`);
  return waitUntil(
    components,
    { ms, late, signal },
    {
      holds: () => components.store.view(isReported),
      dependsOn: ({ kind }) => kind === 'claim' || kind === 'node',
    },
  );
}

async function waitUntil(
  { store, clock }: WaitComponents,
  timeout: Parameters<typeof within>[1],
  condition: {
    readonly holds: () => boolean;
    readonly dependsOn: (change: StoreChange) => boolean;
  },
): Promise<void> {
  const changed = new Trigger();
  const unsubscribe = store.subscribe(({ changes, restored }) => {
    if (restored || changes.some(condition.dependsOn)) changed.fire();
  });
  try {
    await within(clock, timeout, async (limit) => {
      while (!condition.holds()) await changed.wait(limit);
    });
  } finally {
    unsubscribe();
  }
}
