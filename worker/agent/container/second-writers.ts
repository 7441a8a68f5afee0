import { type Clock, sleep } from '../../../common/async/clock.ts';
import { conflict } from '../../../common/base/errors.ts';
import { MANY_WRITERS } from '../../../common/data/volume-policy.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import {
  type Command,
  isDataServer,
  isSameCommand,
} from '../../../common/workloads/same-command.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import type { Container, EngineApi } from '../../engine/types.ts';
import type { Report } from '../controller.ts';
import { awaitsStart, dataText, reportWait } from './container-wait.ts';
import { writtenAloneBy, writtenBy } from './slot-volumes.ts';

const RECHECK_MS = 500;

export interface SecondWritersComponents {
  readonly engine: EngineApi;
  readonly clock: Clock;
  /** Undefined for a task that is no longer assigned to this node. */
  readonly assignedTask: (id: string) => Task | undefined;
}

interface Rival {
  readonly container: Container;
  readonly name: string;
  readonly data: string;
}

/**
 * Keeps a one-off job and a service from running the same command on the same files. The managers check
 * this too, but only the node knows an image's entrypoint and default command.
 */
export class SecondWriters {
  readonly #components: SecondWritersComponents;
  /** The containers of jobs that have passed the check, and may have no process yet. */
  readonly #starting = new Set<string>();

  constructor(components: SecondWritersComponents) {
    this.#components = components;
  }

  /** Calls `start`. A job with a rival is refused, and a service's task waits for the job's end. */
  async start(
    { task, container }: { readonly task: Task; readonly container: Container },
    { signal, report }: { readonly signal: AbortSignal; readonly report: Report },
    start: () => Promise<void>,
  ): Promise<void> {
    if (!awaitsStart(container)) return start();
    if (task.oneOff) return this.#startJob(task, container, start);
    const isJob = (other: Container, { oneOff }: Task) => Boolean(oneOff) && this.#runs(other);
    for (let hasWaited = false; ; hasWaited = true) {
      const rival = this.#rivalOf(task, container, isJob);
      if (!rival && hasWaited) report('starting');
      if (!rival) return start();
      reportWait(report, rival.container, `is a one-off job and writes to ${dataText(rival.data)}`);
      await sleep(this.#components.clock, RECHECK_MS, signal);
      signal.throwIfAborted();
    }
  }

  async #startJob(task: Task, container: Container, start: () => Promise<void>): Promise<void> {
    const rival = this.#rivalOf(task, container, (other, { oneOff, desiredState }) => {
      if (desiredState > TaskState.COMPLETE) return false;
      // Two jobs may well run the same shell or client.
      if (oneOff) return this.#runs(other) && isDataServer(commandOf(other));
      return this.#runs(other) || awaitsStart(other);
    });
    if (rival) {
      const mayShare = !isBindName(rival.data) && !isDataServer(commandOf(container));
      const remedy = mayShare
        ? `. Or mount the volume with "name: ${rival.data}" and ${MANY_WRITERS}`
        : '';
      throw conflict(
        `the command would start a second writer of ${dataText(rival.data)}, beside ${rival.name}: use "swarmctl stack exec", or stop ${rival.name} first${remedy}`,
      );
    }
    this.#starting.add(container.id);
    await start().finally(() => this.#starting.delete(container.id));
  }

  #rivalOf(
    own: Task,
    container: Container,
    counts: (other: Container, task: Task) => boolean,
  ): Rival | undefined {
    const { engine, assignedTask } = this.#components;
    // No label lets a database server run twice.
    const written = isDataServer(commandOf(container))
      ? writtenBy(container)
      : writtenAloneBy(own, container);
    const names = written.filter((name) => !engine.volumes.stamps.get(name)?.isRemote);
    for (const other of names.length > 0 ? engine.list() : []) {
      const task = other.id === container.id ? undefined : assignedTask(other.taskId);
      const data = task && counts(other, task) && writtenBy(other).find((n) => names.includes(n));
      if (data && isSameCommand(commandOf(container), commandOf(other)))
        return {
          name: task.serviceAnnotations?.name ?? '',
          data,
          container: other,
        };
    }
    return undefined;
  }

  #runs({ id, state }: Container): boolean {
    return state.status === 'running' || state.status === 'paused' || this.#starting.has(id);
  }
}

function commandOf({ config }: Container): Command {
  return { entrypoint: config.Entrypoint ?? [], args: config.Cmd ?? [] };
}
