import { isIPv6 } from 'node:net';
import { type Clock, sleep } from '../../common/async/clock.ts';
import { isUnspecifiedAddress } from '../../common/net/unspecified-address.ts';
import type { EntryListeners } from '../../proto/gen/swarm/routes.ts';
import {
  HOST,
  isKernelError,
  type Kernel,
  KernelError,
  type L4Protocol,
  type PortReservation,
} from '../kernel/types.ts';
import type { HostFirewall } from './host-firewall.ts';

/** A listener that closes resets the handshakes that it has begun. */
const HANDSHAKE_GRACE_MS = 1_000;

interface Components {
  readonly clock: Clock;
  readonly kernel: Pick<Kernel, 'reservePort'>;
  readonly firewall: Pick<HostFirewall, 'setOverriddenPorts'>;
}

interface Holder {
  readonly address: string;
  /** Undefined while the entry proxy has the port. */
  socket: PortReservation | undefined;
}

/**
 * Lets the entry proxy override published ports. They stay published, but give up their sockets, and new
 * connections skip their DNAT. conntrack keeps established connections with their containers.
 */
export class PortOverride {
  readonly #components: Components;
  /** The reservations of published TCP ports, by port. */
  readonly #holders = new Map<number, Set<Holder>>();
  /** The ports that the entry proxy may bind. */
  #vacated: readonly number[] = [];
  /**
   * The ports whose new connections it gets. They stay here for as long as it listens on them: the override may
   * be turned off while a removed service's task still stops.
   */
  #diverted: readonly number[] = [];

  constructor(components: Components) {
    this.#components = components;
  }

  /** `Kernel.reservePort` for a published port of the host. */
  reserve(protocol: L4Protocol, address: string, wanted: number): PortReservation {
    const bind = () => this.#components.kernel.reservePort(HOST, protocol, address, wanted);
    if (protocol !== 'tcp') return bind();
    const holder = { address, socket: this.#vacated.includes(wanted) ? undefined : bind() };
    const port = holder.socket?.port ?? wanted;
    const holders = this.#holders.get(port) ?? new Set<Holder>();
    if (!holder.socket && [...holders].some((other) => overlap(other.address, address)))
      throw new KernelError('EADDRINUSE', `port ${port} is published already`);
    this.#holders.set(port, holders.add(holder));
    const release = (): void => {
      holder.socket?.release();
      if (holders.delete(holder) && holders.size === 0) this.#holders.delete(port);
    };
    return { port, release };
  }

  /** Call before the proxy binds the ports of `listeners`. */
  vacate(listeners: EntryListeners | undefined): void {
    this.#setVacated([...new Set([...this.#vacated, ...overriddenBy(listeners)])]);
  }

  /** Call before the proxy closes ports: returns to their containers those that `listeners` lack. */
  async handBack(listeners: EntryListeners | undefined): Promise<void> {
    const kept = this.#diverted.filter((port) => portsOf(listeners).includes(port));
    if (kept.length === this.#diverted.length) return;
    await this.#setDiverted(kept);
    await sleep(this.#components.clock, HANDSHAKE_GRACE_MS);
  }

  /** Call once the proxy serves on the ports of `listeners`. */
  divert(listeners: EntryListeners | undefined): Promise<void> {
    const isDiverted = (port: number) =>
      listeners?.overridePublishedPorts || this.#diverted.includes(port);
    return this.#setDiverted(portsOf(listeners).filter(isDiverted));
  }

  /** Call once the proxy has no other ports than those of `listeners`. */
  settle(listeners: EntryListeners | undefined): Promise<void> {
    this.#setVacated(overriddenBy(listeners));
    return this.divert(listeners);
  }

  async #setDiverted(ports: readonly number[]): Promise<void> {
    if (ports.join() === this.#diverted.join()) return;
    await this.#components.firewall.setOverriddenPorts(ports);
    this.#diverted = ports;
  }

  #setVacated(ports: readonly number[]): void {
    const changed = new Set([...this.#vacated, ...ports]);
    this.#vacated = ports;
    for (const port of changed) {
      for (const holder of this.#holders.get(port) ?? []) {
        holder.socket?.release();
        holder.socket = ports.includes(port) ? undefined : this.#tryBind(holder.address, port);
      }
    }
  }

  /** The rules of a published port work without its socket. */
  #tryBind(address: string, port: number): PortReservation | undefined {
    try {
      return this.#components.kernel.reservePort(HOST, 'tcp', address, port);
    } catch (error) {
      if (isKernelError(error, 'EADDRINUSE', 'EADDRNOTAVAIL', 'EMFILE')) return undefined;
      throw error;
    }
  }
}

function portsOf(listeners: EntryListeners | undefined): number[] {
  return listeners ? [listeners.httpPort, listeners.httpsPort] : [];
}

function overriddenBy(listeners: EntryListeners | undefined): number[] {
  return listeners?.overridePublishedPorts ? portsOf(listeners) : [];
}

/** Whether sockets on these addresses would conflict. '' is the dual-stack wildcard address. */
function overlap(a: string, b: string): boolean {
  if (a === '' || b === '' || a === b) return true;
  return isIPv6(a) === isIPv6(b) && [a, b].some(isUnspecifiedAddress);
}
