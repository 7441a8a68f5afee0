import { type Clock, sleep, type Timer } from '../../../common/async/clock.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { TaskStatusUpdate } from '../../../proto/gen/swarm/dispatcher.ts';
import { TaskState, type TaskStatus } from '../../../proto/gen/swarm/types.ts';

export interface ReporterComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Whether any task of this node is STARTING. */
  readonly isStarting: () => boolean;
  /** Whether the managers wait for this task to be READY before they stop its predecessor. */
  readonly awaitsHandover: (taskId: string) => boolean;
}

/** Statuses sent in one request. */
const BATCH_MAX = 1_000;
/** Waits this long after the first change for others that come along. */
const COALESCE_MS = 5;
/** Each report is a write for the managers, and states before RUNNING are mostly over by then. */
const PASSING_MS = 500;
/** While other tasks are starting, RUNNING waits this long to share a write with them. */
const BURST_MS = 250;
const RETRY_MS = 500;

/**
 * Brings statuses to the leader, across sessions. Of each task only the newest is pending, and it
 * stays pending until the leader has it.
 */
export class Reporter {
  readonly #components: ReporterComponents;
  readonly #pending = new Map<string, TaskStatus>();
  readonly #due = new Trigger();
  readonly #sent = new Trigger();
  #passing: Timer | undefined;
  #burst: Timer | undefined;

  constructor(components: ReporterComponents) {
    this.#components = components;
  }

  add(taskId: string, status: TaskStatus): void {
    const pending = this.#pending.get(taskId);
    if (pending && pending.state > status.state) return;
    this.#pending.set(taskId, status);
    const { awaitsHandover, clock, isStarting } = this.#components;
    const isAwaited = status.state === TaskState.READY && awaitsHandover(taskId);
    if (status.state < TaskState.RUNNING && !isAwaited) {
      this.#passing ??= clock.setTimer(PASSING_MS, () => this.#due.fire());
    } else if (status.state === TaskState.RUNNING && isStarting()) {
      this.#burst ??= clock.setTimer(BURST_MS, () => this.#due.fire());
    } else {
      this.#due.fire();
    }
  }

  /** Resolves when the leader has every status. */
  async flush(signal: AbortSignal): Promise<void> {
    while (this.#pending.size > 0) await this.#sent.wait(signal);
  }

  /** Sends with `send` until aborted; throws what `send` throws once it failed twice in a row. */
  async run(
    send: (updates: readonly TaskStatusUpdate[], signal: AbortSignal) => Promise<void>,
    signal: AbortSignal,
  ): Promise<never> {
    const { clock, logger } = this.#components;
    let failed = false;
    // For what an earlier session left.
    this.#due.fire();
    for (;;) {
      if (!failed || this.#pending.size === 0) await this.#due.wait(signal);
      await sleep(clock, failed ? RETRY_MS : COALESCE_MS, signal);
      this.#passing?.cancel();
      this.#burst?.cancel();
      this.#passing = this.#burst = undefined;
      const batch = [...this.#pending].slice(0, BATCH_MAX);
      if (batch.length < this.#pending.size) this.#due.fire();
      if (batch.length === 0) continue;
      try {
        await send(
          batch.map(([taskId, status]) => ({ taskId, status })),
          signal,
        );
        failed = false;
        for (const [taskId, status] of batch) {
          if (this.#pending.get(taskId) === status) this.#pending.delete(taskId);
        }
        this.#sent.fire();
      } catch (error) {
        signal.throwIfAborted();
        if (failed) throw error;
        failed = true;
        logger.warn({ err: errorMessage(error) }, 'failed to report task statuses, retrying');
      }
    }
  }
}
