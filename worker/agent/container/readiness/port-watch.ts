import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../../../common/async/clock.ts';
import { Trigger } from '../../../../common/async/trigger.ts';
import { FINDING_LIMITS } from '../../../../common/limits/findings.ts';
import { listenTimeoutText, listenWaitText } from '../../../../common/workloads/tasks/errors.ts';
import {
  isListening,
  listeningText,
  targetOf,
  watchedPorts,
} from '../../../../common/workloads/tasks/listening.ts';
import type { NetDriverApi } from '../../../../netdriver/index.ts';
import type { ListenWait, Task } from '../../../../proto/gen/swarm/objects.ts';
import { type ListenStatus, TaskReason } from '../../../../proto/gen/swarm/types.ts';
import { withReason } from '../../../engine/failure-reason.ts';
import type { Container } from '../../../engine/types.ts';
import type { Report } from '../../controller.ts';
import { nextListenStatus } from './listen-status.ts';
import type { PortPoller } from './port-poller.ts';

/** A closed port is checked again after this share of the time for which it has been closed. */
const BACKOFF_RATIO = 0.1;
const POLL_MIN_MS = 100;
/** The longest interval while an update waits, or a server may still be starting. */
const STARTING_POLL_MS = 1_000;
const STARTING_MS = 5 * 60_000;

export interface PortWatchComponents {
  readonly clock: Clock;
  readonly poller: PortPoller;
  readonly netdriver: Pick<NetDriverApi, 'listeners' | 'setBackup'>;
}

/** Tracks whether one task listens on its published ports, and keeps connections away while it does not. */
export class PortWatch {
  readonly #components: PortWatchComponents;
  readonly #find: () => Container | undefined;
  readonly #targets: readonly string[];
  readonly #sampled = new Trigger();
  #wait: ListenWait | undefined;
  #status: ListenStatus | undefined;
  #hintChanges = 0;

  constructor(components: PortWatchComponents, task: Task, find: () => Container | undefined) {
    this.#find = find;
    this.#components = components;
    const ports = task.jobIteration ? [] : watchedPorts(task.endpoint?.spec);
    this.#targets = [...new Set(ports.map(targetOf))];
    this.#status = task.status?.container?.listening;
    this.#wait = task.listenWait;
  }

  update({ listenWait }: Task): void {
    this.#wait = listenWait;
  }

  /** Undefined without watched ports, and until the sockets have been read. */
  get status(): ListenStatus | undefined {
    return this.#status;
  }

  /** Samples the container until `signal` aborts. */
  follow(signal: AbortSignal, onChange?: () => void): void {
    if (this.#targets.length === 0) return;
    const { clock, poller } = this.#components;
    let openAt = clock.monotonic();
    poller.add(() => {
      const last = this.#status;
      this.sample();
      if (this.#status !== last) onChange?.();
      if (last && isListening(last) && this.#status?.lost.length) openAt = clock.monotonic();
      return this.#status?.closed.length ? pollDelayMs(clock.monotonic() - openAt) : Infinity;
    }, signal);
  }

  sample(): void {
    const { clock, netdriver } = this.#components;
    const container = this.#find();
    const sockets = container && netdriver.listeners(container.id);
    if (!container || !sockets) return;
    const { id, hostConfig, state } = container;
    const status = nextListenStatus(this.#status, {
      targets: this.#targets,
      sockets,
      isHostNetwork: hostConfig.NetworkMode === 'host',
      isPaused: state.status === 'paused',
      uptimeMs: Math.max(0, clock.now() - state.startedAt),
    });
    this.#record(status);
    netdriver.setBackup(id, !isListening(status) || this.#missing().length > 0);
    this.#sampled.fire();
  }

  /** Resolves when the ports of the task's wait are open. Requires `follow`. */
  async untilOpen(signal: AbortSignal, report: Report): Promise<void> {
    const { clock } = this.#components;
    const since = clock.monotonic();
    while (this.#status && this.#missing().length > 0) {
      const timeoutMs = this.#wait?.timeoutMs ?? 0;
      const [ports, found] = [this.#missing().join(', '), listeningText(this.#status)];
      if (clock.monotonic() - since >= (timeoutMs || Infinity)) {
        const error = new Error(`${listenTimeoutText(ports, timeoutMs)}; ${found}`);
        throw withReason(error, TaskReason.LISTEN_TIMEOUT);
      }
      report(`${listenWaitText(ports, timeoutMs)}; ${found}`, { reason: TaskReason.AWAITING_PORT });
      await this.#sampled.wait(signal);
    }
  }

  #missing(): string[] {
    return this.#wait?.ports.filter((port) => this.#status?.closed.includes(port)) ?? [];
  }

  /** Each change is a Raft write, and unpublished ports can come and go without end. */
  #record(status: ListenStatus): void {
    const last = this.#status;
    if (isDeepStrictEqual(status, last)) return;
    const isHint = isDeepStrictEqual({ ...status, unpublished: last?.unpublished }, last);
    this.#hintChanges = isHint ? this.#hintChanges + 1 : 0;
    if (this.#hintChanges <= FINDING_LIMITS.unpublishedChanges.max) this.#status = status;
  }
}

export function pollDelayMs(closedMs: number): number {
  if (closedMs > STARTING_MS) return Infinity;
  return Math.min(Math.max(POLL_MIN_MS, BACKOFF_RATIO * closedMs), STARTING_POLL_MS);
}
