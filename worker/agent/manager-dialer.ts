import { isSwarmError, SwarmError } from '../../common/errors.ts';
import type { Dial, ManagerConnection } from './connection.ts';
import type { Remotes } from './remotes.ts';

export interface ManagerDialerComponents {
  readonly dial: Dial;
  readonly remotes: Remotes;
  /** The manager of this node, while it has one: it is asked first. */
  readonly localManager: () => string | undefined;
}

export interface Attempt {
  readonly addr: string;
  readonly connection: ManagerConnection;
}

/** The leader is starting or busy: no other manager would do better. */
const LEADER_NOT_READY = ['SWM_NOT_LEADER', 'SWM_RESOURCE_EXHAUSTED'] as const;
/** What a healthy manager answers when the leader changes. */
const LEADER_CHANGE = [
  ...LEADER_NOT_READY,
  'SWM_NO_LEADER',
  'SWM_LEADER_LOST',
  'SWM_UNAVAILABLE',
  'SWM_NOT_FOUND',
] as const;

/**
 * Chooses the manager for each attempt at a session. Healthy connections are reused until a session
 * is established: a TLS handshake per attempt of every node would keep the managers from electing
 * a leader.
 */
export class ManagerDialer {
  readonly #components: ManagerDialerComponents;
  /** By address. */
  readonly #idle = new Map<string, ManagerConnection>();
  #established: Attempt | undefined;
  #retryAt: string | undefined;
  #localFailed = false;

  constructor(components: ManagerDialerComponents) {
    this.#components = components;
  }

  /** The caller closes the connection, or passes it to `failed`. Throws SWM_UNAVAILABLE if no manager is known. */
  next(): Attempt {
    if (this.#retryAt !== undefined && !this.#idle.get(this.#retryAt)?.isConnected()) {
      this.#avoid(this.#retryAt);
    }
    const addr = this.#retryAt ?? this.#choose();
    this.#retryAt = undefined;
    if (addr === undefined) throw new SwarmError('SWM_UNAVAILABLE', 'no manager is known');
    const idle = this.#idle.get(addr);
    this.#idle.delete(addr);
    if (idle?.isConnected()) return { addr, connection: idle };
    idle?.close();
    return { addr, connection: this.#components.dial(addr) };
  }

  succeeded(attempt: Attempt): void {
    this.#established = attempt;
    this.#localFailed = false;
    this.#components.remotes.succeeded(attempt.addr);
    this.closeIdle();
  }

  failed(attempt: Attempt, error: unknown): void {
    const { addr, connection } = attempt;
    const isHealthy = isSwarmError(error, ...LEADER_CHANGE) && connection.isConnected();
    if (isHealthy) this.#idle.set(addr, connection);
    else connection.close();
    // One without a leader may be partitioned from the others.
    const hasServed = attempt === this.#established && !isSwarmError(error, 'SWM_NO_LEADER');
    if (isHealthy && (hasServed || isSwarmError(error, ...LEADER_NOT_READY))) {
      this.#retryAt = addr;
    } else {
      this.#avoid(addr);
    }
  }

  closeIdle(): void {
    for (const connection of this.#idle.values()) connection.close();
    this.#idle.clear();
  }

  #avoid(addr: string): void {
    this.#retryAt = undefined;
    this.#components.remotes.failed(addr);
    this.#localFailed = addr === this.#components.localManager() && !this.#localFailed;
  }

  /** The local manager goes first, but is skipped once after a failure. */
  #choose(): string | undefined {
    const { localManager, remotes } = this.#components;
    const local = localManager();
    return local && !this.#localFailed ? local : (remotes.choose() ?? local);
  }
}
