import { waitFor } from '../../../../common/async/abort.ts';
import { unhealthyText } from '../../../../common/workloads/tasks/errors.ts';
import { TaskReason } from '../../../../proto/gen/swarm/types.ts';
import { withReason } from '../../../engine/failure-reason.ts';
import type { Container, ContainerState, EngineApi } from '../../../engine/types.ts';

export function unhealthyError(container: Container | undefined): Error {
  const text = unhealthyText(container?.healthLog.findLast(({ exitCode }) => exitCode !== 0));
  return withReason(new Error(text), TaskReason.UNHEALTHY);
}

type Health = ContainerState['health'];

/** 'none' also for a container that is gone. */
export function healthOf(engine: EngineApi, id: string): Health {
  try {
    return engine.get(id).state.health;
  } catch {
    return 'none';
  }
}

/** Resolves with `health` when the container has it, now or later. Rejects when aborted. */
export function watchHealth<H extends Health>(
  engine: EngineApi,
  id: string,
  health: H,
  signal: AbortSignal,
): Promise<H> {
  return waitFor(signal, (resolve) => {
    const look = () => {
      if (healthOf(engine, id) === health) resolve(health);
    };
    look();
    return engine.onEvent((event) => {
      if (event.type === 'container' && event.id === id) look();
    });
  });
}
