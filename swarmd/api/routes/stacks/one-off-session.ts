import type { RunStatus } from '../../../../common/api/stacks/commands.ts';
import type { Clock } from '../../../../common/async/clock.ts';
import { Trigger } from '../../../../common/async/trigger.ts';
import { STACK_COMMAND_LIMITS as LIMITS } from '../../../../common/limits/stack-commands.ts';
import { type ManagerApi, oneOffStatus } from '../../../../manager/index.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';

interface Components {
  readonly manager: Pick<ManagerApi, 'control' | 'readLocal' | 'subscribe'>;
  readonly clock: Clock;
}

const RENEW_MS = (LIMITS.lease.max * 1_000) / 6;

/**
 * Reports a one-off job's status until a detached job has started. An attached job is leased until the
 * client disconnects, also after its exit: the client may still be reading the output.
 */
export async function followOneOff(
  { manager, clock }: Components,
  job: Service,
  emit: (status: RunStatus) => void,
  signal: AbortSignal,
): Promise<void> {
  const { id } = job;
  const isAttached = !job.oneOff?.isDetached;
  const changed = new Trigger();
  const unsubscribe = manager.subscribe(({ changes }) => {
    if (changes.some(({ kind, object }) => kind === 'task' && object.serviceId === id))
      changed.fire();
  });
  const tick = () => {
    timer = clock.setTimer(RENEW_MS, tick);
    // A renewal that fails in an election is repeated in time.
    if (isAttached) manager.control.renewOneOff({ serviceId: id }).catch(() => undefined);
    // Writing a line also detects a dead connection.
    changed.fire();
  };
  let timer = clock.setTimer(RENEW_MS, tick);
  const placeBy = clock.monotonic() + LIMITS.unplaced.max * 1_000;
  let isKept = false;
  try {
    while (!isKept) {
      const status = manager.readLocal((tx) => oneOffStatus(tx, job));
      const isStuck = status.State === 'pending' && status.Message && clock.monotonic() >= placeBy;
      if (isStuck || status.State === 'failed') return emit({ ...status, State: 'failed' });
      emit(status);
      isKept = !isAttached && ['running', 'exited'].includes(status.State);
      if (!isKept) await changed.wait(signal);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    timer.cancel();
    unsubscribe();
    // If this fails, the leader removes the job when its lease expires.
    if (!isKept) await manager.control.removeService({ id }).catch(() => undefined);
  }
}
