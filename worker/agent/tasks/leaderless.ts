import type { Clock } from '../../../common/async/clock.ts';
import { TriggerLoop } from '../../../common/async/trigger-loop.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { EntryProxy, LeaderState, WakeSignals } from '../../../netdriver/index.ts';
import type { Worker } from './worker.ts';

/** Most elections are over by then. */
const LATE_MS = 3_000;
/** Longer than an election and the agents' backoff together. */
const LOST_MS = 10_000;
const POLL_MS = 1_000;
const RESTART_DELAY_MS = 10_000;

/** The parts of the data plane that act on a missing leader. */
export interface LeaderlessNetwork {
  readonly proxy: Pick<EntryProxy, 'setLeaderState'>;
  readonly wakes: WakeSignals;
}

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly network: LeaderlessNetwork;
  readonly worker: Pick<Worker, 'assigned' | 'liveTasks' | 'startReserve' | 'task'>;
}

/** While the node has no session: tells the proxy for how long, and starts the reserve tasks that entry nodes request. */
export class Leaderless {
  readonly #components: Components;
  readonly #loop: TriggerLoop;
  /** By task ID: when it last ran. */
  readonly #liveAt = new Map<string, number>();
  /** Undefined during a session. */
  #since: number | undefined;
  #unsubscribe = (): void => {};

  constructor(components: Components) {
    this.#components = components;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#reconcile(),
      retryMs: POLL_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'cannot start a sleeping service'),
    });
  }

  start(): Promise<void> {
    this.disconnected();
    return this.#loop.start();
  }

  stop(): Promise<void> {
    this.#unsubscribe();
    return this.#loop.stop();
  }

  connected(): void {
    this.#since = undefined;
    this.#unsubscribe();
    this.#loop.fire();
  }

  disconnected(): void {
    if (this.#since !== undefined) return;
    this.#since = this.#components.clock.monotonic();
    this.#unsubscribe = this.#components.network.wakes.onChange(() => this.#loop.fire());
    this.#loop.fire();
  }

  async #reconcile(): Promise<void> {
    const { clock, network, worker } = this.#components;
    const now = clock.monotonic();
    network.proxy.setLeaderState(stateAfter(now - (this.#since ?? now)));
    if (this.#since === undefined) {
      if (this.#liveAt.size > 0) network.wakes.publish('started', new Set());
      return this.#liveAt.clear();
    }
    this.#loop.fireIn(POLL_MS);
    if (worker.assigned.reserves.size > 0) await this.#startRequested(now);
    const live = this.#liveReserves();
    for (const id of live) this.#liveAt.set(id, now);
    if (this.#liveAt.size > 0) network.wakes.publish('started', live);
  }

  async #startRequested(now: number): Promise<void> {
    const { logger, network, worker } = this.#components;
    const live = this.#liveReserves();
    for (const id of network.wakes.read('requested')) {
      const task = worker.assigned.reserves.get(id);
      // The assignments of a new session would not remove a task that starts after them.
      if (!task || live.has(id) || this.#since === undefined) continue;
      if (now - (this.#liveAt.get(id) ?? Number.NEGATIVE_INFINITY) < RESTART_DELAY_MS) continue;
      await worker.startReserve(task);
      if (!worker.task(id)) continue;
      this.#liveAt.set(id, now);
      logger.info(
        { service: task.serviceAnnotations?.name },
        'started a sleeping service without a leader',
      );
    }
  }

  #liveReserves(): Set<string> {
    return new Set(
      this.#components.worker.liveTasks().flatMap(({ id, isReserve }) => (isReserve ? id : [])),
    );
  }
}

function stateAfter(disconnectedMs: number): LeaderState {
  if (disconnectedMs < LATE_MS) return 'connected';
  return disconnectedMs < LOST_MS ? 'late' : 'lost';
}
