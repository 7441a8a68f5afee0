import { conflict, SwarmError } from '../../../common/base/errors.ts';
import { signalNumber } from '../../runtime/system/signals.ts';
import type {
  Container,
  EngineApi,
  StopOptions,
  TaskSupervisor,
  UserCommandsApi,
} from '../types.ts';

type Engine = Pick<EngineApi, 'get' | 'restart' | 'startContainer'>;

/**
 * The API's commands that start a container. Only the agent starts a task's, since only it knows whether
 * the task still owns its volumes, addresses and devices.
 */
export class UserCommands implements UserCommandsApi {
  supervisor: TaskSupervisor | undefined;
  readonly #engine: Engine;

  constructor(engine: Engine) {
    this.#engine = engine;
  }

  async start(ref: string): Promise<boolean> {
    const container = this.#engine.get(ref);
    const { id, restart, state, taskId } = container;
    if (!taskId) return this.#engine.startContainer(id);
    // The engine is not asked: its start would wait for a stop in progress, and then succeed.
    if (state.status === 'paused') throw pausedStartError();
    if (state.status === 'running' || restart?.isDue) return false;
    throw this.#supervisorOf(container).startRefusal(container);
  }

  async restart(ref: string, options: StopOptions = {}): Promise<void> {
    const container = this.#engine.get(ref);
    if (!container.taskId) return this.#engine.restart(container.id, options);
    // An unknown signal must fail the request, not the task.
    if (options.signal) signalNumber(options.signal);
    await this.#supervisorOf(container).restart(container, options);
  }

  #supervisorOf({ name }: Container): TaskSupervisor {
    if (this.supervisor) return this.supervisor;
    throw new SwarmError(
      'SWM_UNAVAILABLE',
      `container ${name} belongs to a task, and this node's agent is not running: unlock the node if it is locked, and try again`,
    );
  }
}

export function pausedStartError(): SwarmError {
  return conflict('cannot start a paused container, try unpause instead');
}
