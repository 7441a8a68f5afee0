import type { Duplex } from 'node:stream';
import type { Clock } from '../../common/async/clock.ts';
import { within } from '../../common/async/deadline.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../common/base/errors.ts';
import { API_SOCKET_LIMITS } from '../../common/limits/api-socket.ts';
import { refuseConnection } from '../api/http/early-response.ts';
import { splice } from '../api/http/upgrade.ts';
import { checkConnections } from './connection-limit.ts';

/** Longer than an election, which a manager waits for before it accepts a tunnel. */
const DIAL_TIMEOUT_MS = 5_000;

export interface ManagerDialer {
  /** The addresses of the managers, this node's own first. */
  readonly managers: readonly string[];
  dialApiTunnel(addr: string, taskId: string, signal: AbortSignal): Promise<Duplex>;
}

export interface ForwarderComponents {
  readonly clock: Clock;
  /** Undefined outside a swarm, and while the node is locked. */
  readonly dialer: () => ManagerDialer | undefined;
}

/** The node's end of API sockets: passes each connection to a manager, without reading it. */
export class Forwarder {
  readonly #components: ForwarderComponents;
  readonly #perTask = new Map<string, number>();
  #total = 0;
  /** Tried first, so that a task keeps talking to one manager and an unreachable one costs one timeout. */
  #lastServing = '';

  constructor(components: ForwarderComponents) {
    this.#components = components;
  }

  /** Resolves when the connection has ended, or has been sent an HTTP error. */
  async forward(taskId: string, connection: Duplex): Promise<void> {
    const closed = new AbortController();
    connection.once('close', () => closed.abort(new Error('the connection was closed')));
    const others = this.#perTask.get(taskId) ?? 0;
    try {
      checkConnections(API_SOCKET_LIMITS.perTask, others);
      checkConnections(API_SOCKET_LIMITS.perNode, this.#total);
    } catch (error) {
      return refuse(connection, error);
    }
    this.#count(taskId, 1);
    try {
      await splice(connection, await this.#dial(taskId, closed.signal));
    } catch (error) {
      refuse(connection, error);
    } finally {
      this.#count(taskId, -1);
    }
  }

  #count(taskId: string, change: number): void {
    const count = (this.#perTask.get(taskId) ?? 0) + change;
    if (count > 0) this.#perTask.set(taskId, count);
    else this.#perTask.delete(taskId);
    this.#total += change;
  }

  async #dial(taskId: string, signal: AbortSignal): Promise<Duplex> {
    const dialer = this.#components.dialer();
    if (!dialer) throw new SwarmError('SWM_UNAVAILABLE', 'this node is starting, or is locked');
    const { managers } = dialer;
    const failures: string[] = [];
    const limit = { ms: DIAL_TIMEOUT_MS, late: () => new Error('timed out'), signal };
    for (const addr of new Set([
      ...managers.filter((one) => one === this.#lastServing),
      ...managers,
    ])) {
      try {
        const tunnel = await within(this.#components.clock, limit, (cancelled) =>
          dialer.dialApiTunnel(addr, taskId, cancelled),
        );
        if (tunnel.destroyed) throw new Error('the connection was lost');
        this.#lastServing = addr;
        return tunnel;
      } catch (error) {
        const isFinal = isSwarmError(error, 'SWM_PERMISSION_DENIED', 'SWM_RESOURCE_EXHAUSTED');
        if (isFinal || signal.aborted) throw error;
        failures.push(`${addr}: ${errorMessage(error)}`);
      }
    }
    throw new SwarmError('SWM_UNAVAILABLE', `no manager is available (${failures.join('; ')})`);
  }
}

/** Waits for the request: Go's HTTP client discards a response that arrives before it has sent one. */
function refuse(connection: Duplex, error: unknown): void {
  connection.once('end', () => connection.end());
  connection.once('data', () => refuseConnection(connection, error)).resume();
}
