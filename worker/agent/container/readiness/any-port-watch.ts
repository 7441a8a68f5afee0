import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { Trigger } from '../../../../common/async/trigger.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { isLoopback } from '../../../../common/net/loopback.ts';
import { isForAnyPort, watchedPorts } from '../../../../common/workloads/tasks/listening.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import type { AnyPortStatus } from '../../../../proto/gen/swarm/types.ts';
import type { Container } from '../../../engine/types.ts';
import { portOf } from './listen-status.ts';
import { type PortWatchComponents, pollDelayMs } from './port-watch.ts';

const WATCH_MS = FINDING_LIMITS.anyPortWatch.max * 1_000;
/** Polls of a running task are sparse, since they only estimate its startup time. */
const BACKOFF_RATIO = 0.25;
const POLL_MIN_MS = 250;

/** Finds the first listener of a stack's task that has no watched port and no health check. */
export class AnyPortWatch {
  readonly #components: PortWatchComponents;
  readonly #task: Task;
  readonly #find: () => Container | undefined;
  readonly #sampled = new Trigger();
  #status: AnyPortStatus | undefined;
  #isWaiting = false;
  #wasClosed = false;

  constructor(components: PortWatchComponents, task: Task, find: () => Container | undefined) {
    this.#components = components;
    this.#task = task;
    this.#find = find;
    this.#status = task.status?.container?.anyPort;
  }

  get status(): AnyPortStatus | undefined {
    return this.#status;
  }

  get isWaiting(): boolean {
    return this.#isWaiting;
  }

  /** Keeps a task as a backup during its listen wait. The timeout ends that too, since it may serve UDP. */
  begin(signal: AbortSignal): void {
    const { clock, netdriver } = this.#components;
    const { listenWait } = this.#task;
    const timeoutMs = isForAnyPort(listenWait) && listenWait?.timeoutMs;
    if (!timeoutMs) return;
    const since = clock.monotonic();
    this.#poll(signal, (container) => {
      const waitedMs = clock.monotonic() - since;
      const isLate = waitedMs >= timeoutMs;
      this.#sample(container, isLate);
      this.#isWaiting = !this.#status && !isLate;
      netdriver.setBackup(container.id, this.#isWaiting);
      this.#sampled.fire();
      return this.#isWaiting ? Math.min(pollDelayMs(waitedMs), timeoutMs - waitedMs) : undefined;
    });
  }

  /** Resolves when the task listens, or at the timeout. */
  async untilSettled(signal: AbortSignal): Promise<void> {
    while (this.#isWaiting) await this.#sampled.wait(signal);
  }

  /** Samples a running task. Only one that timed out is sampled beyond `WATCH_MS`, to end its warning. */
  follow(signal: AbortSignal, onListen: () => void): void {
    this.#poll(signal, (container) => {
      this.#sample(container, false);
      if (this.#status?.hasListened) return void onListen();
      const uptimeMs = this.#uptimeMs(container);
      if (!this.#status && uptimeMs >= WATCH_MS) return undefined;
      return Math.max(POLL_MIN_MS, BACKOFF_RATIO * uptimeMs);
    });
  }

  /** `step` returns the delay until its next call, or undefined to stop. */
  #poll(signal: AbortSignal, step: (container: Container) => number | undefined): void {
    const container = this.#find();
    if (!container || !isWatched(this.#task, container) || this.#status?.hasListened) return;
    const done = new AbortController();
    this.#components.poller.add(
      () => {
        const delayMs = step(container);
        if (delayMs === undefined) done.abort();
        return delayMs ?? Infinity;
      },
      AbortSignal.any([signal, done.signal]),
    );
  }

  #sample(container: Container, isLate: boolean): void {
    const sockets = this.#components.netdriver
      .listeners(container.id)
      ?.filter(({ protocol }) => protocol === 'tcp');
    if (!sockets) return;
    if (sockets.some(({ address }) => !isLoopback(address))) {
      // The first sample may be of a container that has run for months.
      const startupMs = this.#wasClosed ? Math.min(this.#uptimeMs(container), WATCH_MS) : 0;
      this.#status = { hasListened: true, startupMs, loopback: [] };
      return;
    }
    this.#wasClosed = true;
    if (!isLate) return;
    const loopback = [...new Set(sockets.map(portOf))].slice(
      0,
      FINDING_LIMITS.unpublishedPorts.max,
    );
    this.#status = { hasListened: false, startupMs: 0, loopback };
  }

  #uptimeMs({ state }: Container): number {
    return Math.max(0, Math.round(this.#components.clock.now() - state.startedAt));
  }
}

/** On the host network, the sockets are not only the task's. */
function isWatched(task: Task, { hostConfig, state }: Container): boolean {
  return (
    task.serviceAnnotations?.labels[STACK_LABEL] !== undefined &&
    !task.jobIteration &&
    !task.oneOff &&
    watchedPorts(task.endpoint?.spec).length === 0 &&
    state.health === 'none' &&
    hostConfig.NetworkMode !== 'host'
  );
}
