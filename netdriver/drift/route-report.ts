import { isDeepStrictEqual } from 'node:util';
import type { Clock, Timer } from '../../common/async/clock.ts';
import type { InterfaceAddress } from '../../proto/gen/swarm/types.ts';
import { prefixLength } from '../bridge/host-routes.ts';
import type { LocalNetworks } from '../bridge/local-networks.ts';
import type { NamespaceState } from '../kernel/types.ts';

/** A router may have a million routes. The shortest prefixes cover most of them. */
const MAX_ROUTES = 256;
/** The minimum interval between reports, since routes may flap. */
const REST_MS = 10_000;

interface Components {
  readonly networks: Pick<LocalNetworks, 'routesElsewhere'>;
  readonly addresses: (host?: NamespaceState) => readonly string[];
  readonly publicAddresses?: () => readonly InterfaceAddress[];
  readonly clock: Clock;
}

/** Reports the host's routes to the managers, so that swarm subnets do not overlap them, and its addresses. */
export class RouteReport {
  readonly #components: Components;
  #routes: readonly string[] = [];
  #addresses: readonly string[] = [];
  #publicAddresses: readonly InterfaceAddress[] = [];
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

  get addresses(): readonly string[] {
    return this.#addresses;
  }

  /** With their interfaces, for ports with `iface=`. */
  get publicAddresses(): readonly InterfaceAddress[] {
    return this.#publicAddresses;
  }

  onChange(listener: () => void): void {
    this.#listener = listener;
  }

  /** Call after a change in the host's namespace, with its state if that was just read. */
  follow(host?: NamespaceState): void {
    if (this.#timer) return;
    const { clock, networks } = this.#components;
    const routes = networks
      .routesElsewhere(host && [...host.routes, ...host.ipv6.routes])
      .sort((a, b) => prefixLength(a) - prefixLength(b) || (a < b ? -1 : 1))
      .slice(0, MAX_ROUTES);
    const addresses = this.#components.addresses(host);
    if (isDeepStrictEqual([routes, addresses], [this.#routes, this.#addresses])) return;
    const rest = this.#changedAt + REST_MS - clock.monotonic();
    if (rest > 0) {
      this.#timer = clock.setTimer(rest, () => {
        this.#timer = undefined;
        this.follow();
      });
      return;
    }
    this.#routes = routes;
    this.#addresses = addresses;
    this.#publicAddresses = this.#components.publicAddresses?.() ?? [];
    this.#changedAt = clock.monotonic();
    this.#listener();
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }
}
