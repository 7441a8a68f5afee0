import { once } from 'node:events';
import { createServer, type Server, Socket } from 'node:net';
import type { Clock, Timer } from '../../common/async/clock.ts';
import {
  needsRelay,
  type PortRelay,
  type PublishedPort,
  type RelayPlan,
} from '../balancer/types.ts';
import { hostSideIpv6Of } from '../base/host-side.ts';
import type { Flow, RelaySockets } from '../kernel/sockets/relay-sockets.ts';
import type { Netns } from '../kernel/types.ts';
import { proxyHeader } from './header.ts';
import { RoundRobin } from './round-robin.ts';

/** So long may the kernel's rules take to lead the clients of a port past the relay. */
const GOODBYE_MS = 1_000;

interface Components {
  readonly clock: Clock;
  readonly sockets: RelaySockets;
  /** Nobody is served any more, and nobody could come. */
  readonly onIdle?: () => void;
}

interface Listener {
  readonly server: Server;
  /** By the address in the namespace that it is published on; '' for all others. */
  selectors: ReadonlyMap<string, RoundRobin>;
  /** Runs when the port is not relayed any more. */
  farewell?: Timer | undefined;
}

interface Connection {
  readonly client: Socket;
  readonly backend: Socket;
  /** The backend's address. */
  readonly ip: string;
}

/**
 * Accepts the connections to published ports whose tasks want a header of the PROXY protocol, and passes them
 * on behind one. Its sockets are in the namespace of the ingress network's balancer, where the host leads the
 * clients of all ports: so the same rules let them in.
 */
export class Relay implements PortRelay {
  readonly #components: Components;
  readonly #listeners = new Map<number, Listener>();
  readonly #connections = new Set<Connection>();
  #namespace: number | undefined;

  constructor(components: Components) {
    this.#components = components;
  }

  get isIdle(): boolean {
    return this.#listeners.size === 0 && this.#connections.size === 0;
  }

  /** Without `accepts`, another relay has the new connections. */
  async apply(
    { netns, ports, scheduler }: RelayPlan,
    { accepts = true } = {},
  ): Promise<ReadonlySet<string>> {
    const namespace = this.#components.sockets.identity(netns);
    if (namespace !== this.#namespace || ports.length === 0) this.close();
    this.#namespace = namespace;
    const wanted = accepts
      ? selectorsOf(ports, scheduler)
      : new Map<number, Map<string, RoundRobin>>();
    for (const [number, listener] of this.#listeners) {
      if (!wanted.has(number)) this.#dismiss(number, listener);
    }
    for (const [number, selectors] of wanted) await this.#serve(netns, number, selectors);
    this.#forget(new Set(ports.flatMap(({ backends }) => backends.map(({ ip }) => ip))));
    return new Set([...this.#connections].map(({ ip }) => ip));
  }

  /** Ends all connections. */
  close(): void {
    for (const [number, listener] of this.#listeners) this.#end(number, listener);
    this.#forget(new Set());
  }

  async #serve(
    netns: Netns,
    number: number,
    selectors: ReadonlyMap<string, RoundRobin>,
  ): Promise<void> {
    const present = this.#listeners.get(number);
    if (present) {
      present.selectors = selectors;
      present.farewell?.cancel();
      present.farewell = undefined;
      return;
    }
    const server = createServer({ allowHalfOpen: true, noDelay: true });
    const listener: Listener = { server, selectors };
    server.on('connection', (client) => {
      try {
        this.#pass(netns, client, listener);
      } catch {
        // As when there is no room for one more connection.
        reset(client);
      }
    });
    server.on('error', () => {}); // Of one that could not be accepted; the next ones may be.
    this.#listeners.set(number, listener);
    try {
      server.listen({ fd: this.#components.sockets.listener(netns, number) });
      await once(server, 'listening');
    } catch (error) {
      this.#listeners.delete(number);
      throw error;
    }
  }

  #dismiss(number: number, listener: Listener): void {
    listener.farewell ??= this.#components.clock.setTimer(GOODBYE_MS, () =>
      this.#end(number, listener),
    );
  }

  #end(number: number, { farewell, server }: Listener): void {
    farewell?.cancel();
    server.close();
    this.#listeners.delete(number);
    if (this.isIdle) this.#components.onIdle?.();
  }

  #pass(netns: Netns, client: Socket, { selectors }: Listener): void {
    const accepted = flowOf(client);
    if (!accepted) {
      client.destroy();
      return;
    }
    const { address, port } = accepted.destination;
    const flow = this.#components.sockets.beforeHost(accepted);
    const chosen = (selectors.get(address) ?? selectors.get(''))?.take(flow.source.address);
    if (!chosen) {
      reset(client);
      return;
    }
    const fd = this.#components.sockets.connector(netns);
    const backend = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true });
    backend.setNoDelay(true);
    backend.connect(port, chosen.ip);
    if (chosen.proxyProtocol) backend.write(proxyHeader(chosen.proxyProtocol, flow));
    splice(client, backend);
    this.#remember({ client, backend, ip: chosen.ip });
  }

  #remember(connection: Connection): void {
    this.#connections.add(connection);
    const ends = [connection.client, connection.backend];
    for (const socket of ends) {
      socket.once('close', () => {
        if (!ends.every(({ destroyed }) => destroyed)) return;
        this.#connections.delete(connection);
        if (this.isIdle) this.#components.onIdle?.();
      });
    }
  }

  /** Backends that are not `known` are gone, and may have had no time to say goodbye. */
  #forget(known: ReadonlySet<string>): void {
    for (const { client, backend, ip } of this.#connections) {
      if (known.has(ip)) continue;
      // All that it said is on its way to the client.
      if (!backend.readableEnded) reset(client);
      reset(backend);
    }
  }
}

/** Ports that nobody serves are left out, so that clients are refused. */
function selectorsOf(ports: readonly PublishedPort[], scheduler: RelayPlan['scheduler']) {
  const all = new Map<number, Map<string, RoundRobin>>();
  for (const published of ports.filter(needsRelay)) {
    const selectors = new RoundRobin(published, scheduler);
    const { last = published.port, on } = published;
    const addresses = on ? [on.address, hostSideIpv6Of(on.address)] : [''];
    for (let number = published.port; number <= last; number++) {
      const byAddress = all.get(number) ?? new Map<string, RoundRobin>();
      for (const address of addresses) byAddress.set(address, selectors);
      all.set(number, byAddress);
    }
  }
  return all;
}

/** Undefined when the client is gone already. */
function flowOf(socket: Socket): Flow | undefined {
  const { localAddress, localPort, remoteAddress, remotePort } = socket;
  if (!localAddress || !localPort || !remoteAddress || !remotePort) return undefined;
  const plain = (address: string) => address.replace(/^::ffff:(?=\d+\.)/, '');
  return {
    source: { address: plain(remoteAddress), port: remotePort },
    destination: { address: plain(localAddress), port: localPort },
  };
}

/** Copies both ways, each until its end. What breaks one connection resets the other. */
function splice(client: Socket, backend: Socket): void {
  for (const [one, other] of [
    [client, backend],
    [backend, client],
  ] as const) {
    one.pipe(other);
    one.on('error', () => {}); // `close` tells of it.
    one.once('close', (isBroken) => {
      if (isBroken) reset(other);
      // Nobody reads it any more, and it is to be heard when it ends.
      else other.resume();
    });
  }
}

/** Node.js cannot reset a socket at every moment, and would then keep it for good. */
export function reset(socket: Socket): void {
  const { connecting, writableEnded, writableFinished, writableLength } = socket;
  const isEnding = writableEnded && !writableFinished && writableLength === 0;
  if (connecting || isEnding) socket.destroy();
  else socket.resetAndDestroy();
}
