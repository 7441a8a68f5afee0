// Connections to a container's listening ports, made from inside its network namespace.
import { once } from 'node:events';
import { Socket } from 'node:net';
import { within } from '../../../../common/async/deadline.ts';
import {
  conflict,
  errorMessage,
  failedPrecondition,
  SwarmError,
} from '../../../../common/base/errors.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { PORT_FORWARD_LIMITS as LIMITS } from '../../../../common/limits/port-forward.ts';
import type { Listener } from '../../../../netdriver/index.ts';
import { sharedWith } from '../../../../worker/index.ts';
import type { ApiComponents } from '../../components.ts';

const PORTS_SHOWN = 10;
/** A listener on `::` may be IPv6-only, or in a namespace that has IPv6 disabled. */
const LOOPBACKS: Readonly<Record<string, readonly string[]>> = {
  '0.0.0.0': ['127.0.0.1'],
  '::': ['127.0.0.1', '::1'],
};

/** The addresses to try for `port`. Throws SWM_FAILED_PRECONDITION if nothing listens on it. */
export function addressesOf(listeners: readonly Listener[], port: number): string[] {
  const tcp = listeners.filter(({ protocol }) => protocol === 'tcp');
  const addresses = tcp
    .filter((listener) => listener.port === port)
    .flatMap(({ address }) => LOOPBACKS[address] ?? address);
  if (addresses.length > 0) return [...new Set(addresses)];
  const others = [...new Set(tcp.map((listener) => listener.port))].sort((a, b) => a - b);
  const hint =
    others.length > 0
      ? `It listens on ${others.slice(0, PORTS_SHOWN).join(', ')}.`
      : 'It has no listening TCP port; it may still be starting.';
  throw failedPrecondition(`nothing listens on TCP port ${port} in the container`, hint);
}

export class ContainerPorts {
  readonly #components: Pick<ApiComponents, 'node' | 'clock'>;
  #connections = 0;

  constructor(components: Pick<ApiComponents, 'node' | 'clock'>) {
    this.#components = components;
  }

  listeners(containerId: string): readonly Listener[] {
    return this.#components.node.netdriver.listeners(this.#sandboxOwner(containerId)) ?? [];
  }

  async dial(containerId: string, port: number): Promise<Socket> {
    let failure: unknown;
    for (const address of addressesOf(this.listeners(containerId), port)) {
      checkLimit(LIMITS.perNode, 'connections', this.#connections + 1);
      try {
        return await this.#connect(containerId, address, port);
      } catch (error) {
        failure = error;
        if (error instanceof SwarmError) break;
      }
    }
    throw new SwarmError(
      'SWM_UNAVAILABLE',
      `cannot connect to port ${port}: ${errorMessage(failure)}`,
    );
  }

  async #connect(containerId: string, address: string, port: number): Promise<Socket> {
    const { node, clock } = this.#components;
    const fd = node.netdriver.openTcpSocket(
      this.#sandboxOwner(containerId),
      address.includes(':') ? 6 : 4,
    );
    const socket = new Socket({ fd, readable: true, writable: true, allowHalfOpen: true });
    this.#connections++;
    socket.on('error', () => {}).once('close', () => this.#connections--);
    const seconds = LIMITS.connectTimeout.max;
    const late = () => new SwarmError('SWM_TIMEOUT', `not accepted within ${seconds} s`);
    try {
      socket.setNoDelay().connect(port, address);
      await within(clock, { ms: seconds * 1_000, late }, () => once(socket, 'connect'));
      return socket;
    } catch (error) {
      socket.destroy();
      throw error;
    }
  }

  #sandboxOwner(containerId: string): string {
    const { id, name, hostConfig, state } = this.#components.node.engine.get(containerId);
    // A snapshot pauses a container briefly, and the kernel accepts connections meanwhile.
    if (state.status !== 'running' && state.status !== 'paused')
      throw conflict(`container ${name} is not running`);
    const shared = sharedWith(hostConfig.NetworkMode);
    return shared ? this.#sandboxOwner(shared) : id;
  }
}
