import { writeFileSync } from 'node:fs';
import type { Clock } from '../../../common/async/clock.ts';
import { TriggerLoop } from '../../../common/async/trigger-loop.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { TrafficSample } from '../../../proto/gen/swarm/samples.ts';
import type { Backend } from '../config/index.ts';
import type { LeaderState, WakeSignals } from '../types.ts';

/** How long the node with the reserve has to answer through gossip. */
const ANSWER_TIMEOUT_MS = 3_000;
const POLL_MS = 1_000;

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly wakes: WakeSignals;
  /** The loaded routes. */
  readonly backends: () => readonly Backend[];
  readonly takeTraffic: () => Promise<readonly TrafficSample[] | undefined>;
}

/** Without a leader: asks for the start of services with held requests, and ends the holds that nobody answers. */
export class LeaderlessHolds {
  readonly #components: Components;
  readonly #path: string;
  readonly #loop: TriggerLoop;
  /** By service ID. A request lasts until the leader returns. */
  readonly #requestedAt = new Map<string, number>();
  #state: LeaderState = 'connected';
  #hasNewHolds = true;
  /** The file may list backends, as the previous run may have left it. */
  #hasListed = true;

  /** The file at `path` lists the backends whose requests workers do not hold. */
  constructor(components: Components, path: string) {
    this.#components = components;
    this.#path = path;
    this.#loop = new TriggerLoop(components, {
      act: () => this.#reconcile(),
      retryMs: POLL_MS,
      onFailure: (error) =>
        components.logger.warn(
          { error: errorMessage(error) },
          'cannot wake services without a leader',
        ),
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  setLeaderState(state: LeaderState): void {
    if (state === this.#state) return;
    this.#state = state;
    this.noteHeld();
  }

  noteHeld(): void {
    this.#hasNewHolds = true;
    this.#loop.fire();
  }

  async #reconcile(): Promise<void> {
    const { clock, wakes } = this.#components;
    if (this.#state === 'connected') {
      if (this.#requestedAt.size > 0) wakes.publish('requested', new Set());
      this.#requestedAt.clear();
      return this.#list([]);
    }
    this.#loop.fireIn(POLL_MS);
    const holding = this.#components.backends().filter(({ source }) => source.holdsRequests);
    if (holding.length === 0) return;
    await this.#request(holding);
    const started = wakes.read('started');
    const now = clock.monotonic();
    const mayWake = ({ source: { serviceId, hasReserve } }: Backend): boolean =>
      started.has(serviceId) ||
      (hasReserve === true && now - (this.#requestedAt.get(serviceId) ?? now) < ANSWER_TIMEOUT_MS);
    this.#list(this.#state === 'lost' ? holding.filter((backend) => !mayWake(backend)) : []);
  }

  async #request(holding: readonly Backend[]): Promise<void> {
    const { clock, takeTraffic, wakes } = this.#components;
    const reserved = new Set(
      holding.flatMap(({ source }) => (source.hasReserve ? source.serviceId : [])),
    );
    if (this.#hasNewHolds && reserved.size > 0) {
      this.#hasNewHolds = false;
      const samples = await takeTraffic();
      if (!samples) this.#hasNewHolds = true;
      for (const { serviceId, held } of samples ?? []) {
        if (held > 0 && reserved.has(serviceId) && !this.#requestedAt.has(serviceId))
          this.#requestedAt.set(serviceId, clock.monotonic());
      }
    }
    if (this.#requestedAt.size > 0) wakes.publish('requested', new Set(this.#requestedAt.keys()));
  }

  /** In place, because workers keep the file open. Repeated, because a reload may empty it. */
  #list(backends: readonly Backend[]): void {
    if (backends.length === 0 && !this.#hasListed) return;
    const names = backends.map(({ name }) => `${name}\n`).join('');
    ignoringErrors(['ENOENT'], () => writeFileSync(this.#path, names, { mode: 0o600 }));
    this.#hasListed = backends.length > 0;
  }
}
