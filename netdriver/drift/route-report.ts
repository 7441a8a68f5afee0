import { isDeepStrictEqual } from 'node:util';
import type { Clock, Timer } from '../../common/async/clock.ts';
import { prefixLength } from '../bridge/host-routes.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';

/** A router may know a million. The shortest prefixes cover most. */
const MAX_ROUTES = 256;
/** Between two reports: routes may come and go all the time. */
const REST_MS = 10_000;

interface Components {
  readonly networks: Pick<LocalNetworks, 'routesElsewhere'>;
  readonly clock: Clock;
}

/** What the managers are told of the host's routes, so that no network of the swarm gets their addresses. */
export class RouteReport {
  readonly #components: Components;
  #routes: readonly string[] = [];
  #changedAt = Number.NEGATIVE_INFINITY;
  #timer: Timer | undefined;
  #listener: () => void = () => {};

  constructor(components: Components) {
    this.#components = components;
  }

  /** CIDR. */
  get routes(): readonly string[] {
    return this.#routes;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  /** To be called when something changed in the host's namespace. */
  follow(): void {
    if (this.#timer) return;
    const { clock, networks } = this.#components;
    const routes = networks
      .routesElsewhere()
      .sort((a, b) => prefixLength(a) - prefixLength(b) || (a < b ? -1 : 1))
      .slice(0, MAX_ROUTES);
    if (isDeepStrictEqual(routes, this.#routes)) return;
    const rest = this.#changedAt + REST_MS - clock.monotonic();
    if (rest > 0) {
      this.#timer = clock.setTimer(rest, () => {
        this.#timer = undefined;
        this.follow();
      });
      return;
    }
    this.#routes = routes;
    this.#changedAt = clock.monotonic();
    this.#listener();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
