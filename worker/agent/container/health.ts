import { waitFor } from '../../../common/async/abort.ts';
import { unhealthyText } from '../../../common/docker/task-errors.ts';
import type { Container, ContainerState, EngineApi } from '../../engine/types.ts';

export class UnhealthyError extends Error {
  constructor(container: Container | undefined) {
    super(unhealthyText(container?.healthLog.findLast(({ exitCode }) => exitCode !== 0)));
    this.name = 'UnhealthyError';
  }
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
