import type { Socket } from 'node:net';
import type { NodeObject, TaskObject } from '../../common/api/docker/objects.ts';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { errorMessage } from '../../common/base/errors.ts';
import { PORT_FORWARD_LIMITS as LIMITS } from '../../common/limits/port-forward.ts';
import { RefusedError, Tunnel } from '../../common/port-forward/tunnel.ts';
import { CliError } from '../base/cli-error.ts';
import { type ApiClient, ApiError, isNotFound } from '../client/client.ts';
import { containerPath } from '../container/paths.ts';
import { hasProcess, runningTasks } from '../stack/members.ts';

/** Connections within this time share one task lookup. */
const LOOKUP_TTL_MS = 1_000;
const LOOKUP_TIMEOUT_MS = 3_000;
const RETRY_MS = 1_000;
const TASKS_TRIED = 3;
/** Above the node's own timeout, whose message is more precise. */
const ANSWER_TIMEOUT_MS = (LIMITS.connectTimeout.max + 5) * 1_000;

export interface Selector {
  /** By name, because a deploy may replace the service itself. */
  readonly service: string;
  readonly index?: number | undefined;
}

export interface ForwarderInit {
  /** The cluster API. */
  readonly api: ApiClient;
  readonly clock: Clock;
  readonly selector: Selector;
  readonly ports: readonly number[];
  /** Closes all tunnels. */
  readonly signal: AbortSignal;
  readonly report: (message: string) => void;
  /** The caller has lost its right, or the service is gone. */
  readonly fail: (error: unknown) => void;
}

interface Link {
  readonly taskId: string;
  readonly tunnel: Tunnel;
}

/** Keeps a tunnel to one running task. It stays with that task until the task is replaced. */
export class Forwarder {
  readonly #init: ForwarderInit;
  readonly #tunnels = new Set<Tunnel>();
  #link: Link | undefined;
  #checkedAt = -Infinity;
  #refreshing: Promise<Link> | undefined;

  constructor(init: ForwarderInit) {
    this.#init = init;
    init.signal.addEventListener('abort', () => {
      for (const tunnel of this.#tunnels) tunnel.close();
    });
  }

  /** Rejects unless the caller may reach a task that listens on every port. */
  async start(): Promise<void> {
    await this.#current(this.#init.ports);
  }

  /** Waits for a replacement task, but not for a port that the current task has closed. */
  async forward(port: number, socket: Socket): Promise<void> {
    await this.#retry(async () => {
      if (socket.destroyed) return;
      const link = await this.#current([port]);
      const timer = this.#init.clock.setTimer(ANSWER_TIMEOUT_MS, () =>
        link.tunnel.close(noAnswer()),
      );
      try {
        await link.tunnel.open(port, socket).finally(() => timer.cancel());
      } catch (error) {
        this.#checkedAt = -Infinity;
        const isFinal = error instanceof RefusedError && (await this.#current([port])) === link;
        throw isFinal ? error : new CliError(errorMessage(error));
      }
    });
  }

  async #retry(attempt: () => Promise<unknown>): Promise<unknown> {
    const { clock, signal, fail } = this.#init;
    const deadline = clock.monotonic() + LIMITS.taskWait.max * 1_000;
    for (;;) {
      try {
        return await attempt();
      } catch (error) {
        const isLate = clock.monotonic() >= deadline;
        if (isDenied(error) || (isLate && isNotFound(error))) fail(error);
        if (isLate || error instanceof RefusedError) throw error;
      }
      await sleep(clock, RETRY_MS, signal);
    }
  }

  /** A new tunnel requires listeners on the ports of `check`. */
  async #current(check: readonly number[]): Promise<Link> {
    const { clock } = this.#init;
    if (this.#link && clock.monotonic() - this.#checkedAt < LOOKUP_TTL_MS) return this.#link;
    this.#refreshing ??= this.#refresh(check).finally(() => {
      this.#refreshing = undefined;
      this.#checkedAt = clock.monotonic();
    });
    return this.#refreshing;
  }

  async #refresh(check: readonly number[]): Promise<Link> {
    const old = this.#link;
    if (old && (await this.#isRunning(old.taskId)) && !old.tunnel.isClosed) return old;
    this.#link = undefined;
    old?.tunnel.drain();
    const { service, index } = this.#init.selector;
    const tasks = await runningTasks(this.#init, { ID: service, Name: service }, index);
    const errors: unknown[] = [];
    for (const task of tasks.slice(0, TASKS_TRIED)) {
      try {
        this.#link = await this.#connect(task, check);
        return this.#link;
      } catch (error) {
        if (isDenied(error)) throw error;
        errors.push(error);
      }
    }
    throw errors[0];
  }

  /** True if the managers cannot tell: an open tunnel needs no quorum. */
  async #isRunning(taskId: string): Promise<boolean> {
    const { api, clock, signal } = this.#init;
    try {
      const limit = { ms: LOOKUP_TIMEOUT_MS, late: noAnswer, signal };
      return hasProcess(await within(clock, limit, () => api.get<TaskObject>(`/tasks/${taskId}`)));
    } catch (error) {
      return !isNotFound(error) && !isDenied(error);
    }
  }

  async #connect(task: TaskObject, check: readonly number[]): Promise<Link> {
    const { api, clock, ports, selector, signal, report } = this.#init;
    const node = (await api.get<NodeObject>(`/nodes/${task.NodeID}`)).Description?.Hostname;
    const name = `${selector.service}${task.Slot ? `.${task.Slot}` : ''} on ${node}`;
    const path = containerPath(task.Status.ContainerStatus?.ContainerID ?? '', 'port-forward');
    const query = { port: ports.map(String), check: check.map(String) };
    const limit = { ms: ANSWER_TIMEOUT_MS, late: noAnswer, signal };
    const transport = await within(clock, limit, (signal) =>
      api.hijack(path, { query, signal }),
    ).catch((error) => {
      throw explained(error, name);
    });
    (transport as Partial<Socket>).setNoDelay?.();
    const tunnel = new Tunnel(transport, clock);
    this.#tunnels.add(tunnel);
    void tunnel.closed.then(() => this.#closed(tunnel, name));
    report(`Connected to ${name}.`);
    return { taskId: task.ID, tunnel };
  }

  /** Reconnects without waiting for a connection, so that a revocation ends the command. */
  #closed(tunnel: Tunnel, name: string): void {
    const { clock, signal, report } = this.#init;
    this.#tunnels.delete(tunnel);
    if (signal.aborted || this.#link?.tunnel !== tunnel) return;
    this.#link = undefined;
    report(`Lost the connection to ${name}. Reconnecting…`);
    sleep(clock, RETRY_MS, signal)
      .then(() => this.#retry(() => this.#current([])))
      .catch((error) => report(`${errorMessage(error)}\nThe next connection tries again.`));
  }
}

function noAnswer(): Error {
  return new CliError('the node did not respond');
}

function isDenied(error: unknown): boolean {
  return error instanceof ApiError && (error.status === 401 || error.status === 403);
}

function explained(error: unknown, task: string): unknown {
  const refuse = (reason: string) => new CliError(`cannot forward to ${task}: ${reason}`);
  const message = errorMessage(error);
  // An older router lacks the route, and an older guard keeps unknown routes for admins.
  if (message === 'page not found') return refuse('upgrade that node to swarm-ts 0.3.0 or later');
  if (!isDenied(error)) return refuse(message);
  return message.includes('may not call POST')
    ? refuse('upgrade the managers to swarm-ts 0.3.0 or later')
    : error;
}
