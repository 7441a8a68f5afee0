import type { Clock, Timer } from '../../../common/async/clock.ts';
import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import type { Dial, ManagerConnection } from './connection.ts';
import type { Remotes } from './remotes.ts';

export interface ManagerDialerComponents {
  readonly clock: Clock;
  readonly dial: Dial;
  readonly remotes: Remotes;
  /** The manager of this node, while it has one: it is asked first. */
  readonly localManager: () => string | undefined;
}

export interface Attempt {
  readonly addr: string;
  readonly connection: ManagerConnection;
}

/** Applies only while another manager is reachable, so that slow handshakes can still finish. */
const HANDSHAKE_TIMEOUT_MS = 6_000;
/** No attempt waits for it. */
const BACKGROUND_HANDSHAKE_TIMEOUT_MS = 20_000;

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
 * a leader. While one manager is connected, others are dialed in the background, because a frozen
 * one never completes its handshake.
 */
export class ManagerDialer {
  readonly #components: ManagerDialerComponents;
  /** By address. */
  readonly #idle = new Map<string, ManagerConnection>();
  readonly #handshakeTimers = new Map<string, Timer>();
  #established: Attempt | undefined;
  #retryAt: string | undefined;
  #localFailed = false;
  #suggested: string | undefined;
  #wasSuggested = false;
  /** Whether the last failed attempt had completed its handshake. */
  #wasConnected = false;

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
    const fallback = addr === this.#components.localManager() ? undefined : this.#connectedAddr();
    const timeoutMs = fallback ? BACKGROUND_HANDSHAKE_TIMEOUT_MS : HANDSHAKE_TIMEOUT_MS;
    if (this.#connect(addr, timeoutMs).isConnected() || !fallback) return this.#take(addr);
    this.#avoid(addr);
    return this.#take(fallback);
  }

  /** An address that no session has confirmed yet. */
  get suggested(): string | undefined {
    return this.#suggested;
  }

  /** Every other attempt goes to `addr` until one succeeds, so a wrong address cannot cut the node off. */
  suggest(addr: string): void {
    this.#suggested = addr;
  }

  succeeded(attempt: Attempt): void {
    if (attempt.addr === this.#suggested) this.#components.remotes.add(attempt.addr);
    this.#suggested = undefined;
    this.#wasSuggested = false;
    this.#established = attempt;
    this.#localFailed = false;
    this.#wasConnected = false;
    this.#components.remotes.succeeded(attempt.addr);
    this.closeIdle();
  }

  failed(attempt: Attempt, error: unknown): void {
    const { addr, connection } = attempt;
    this.#cancelHandshakeTimer(addr);
    this.#wasConnected = connection.isConnected();
    const isHealthy = isSwarmError(error, ...LEADER_CHANGE) && this.#wasConnected;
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
    for (const addr of this.#handshakeTimers.keys()) this.#cancelHandshakeTimer(addr);
  }

  /** The idle connection to `addr`; a new one unless it is connected or still in its handshake. */
  #connect(addr: string, timeoutMs: number): ManagerConnection {
    const idle = this.#idle.get(addr);
    if (idle && (idle.isConnected() || this.#handshakeTimers.has(addr))) return idle;
    idle?.close();
    const connection = this.#components.dial(addr);
    this.#idle.set(addr, connection);
    const timer = this.#components.clock.setTimer(timeoutMs, () => {
      this.#handshakeTimers.delete(addr);
      if (this.#wasConnected && !connection.isConnected()) connection.close();
    });
    this.#handshakeTimers.set(addr, timer);
    return connection;
  }

  /** The least recently used one, so that each gets its turn. */
  #connectedAddr(): string | undefined {
    return [...this.#idle].find(([, connection]) => connection.isConnected())?.[0];
  }

  #take(addr: string): Attempt {
    const connection = this.#idle.get(addr) as ManagerConnection;
    this.#idle.delete(addr);
    return { addr, connection };
  }

  #cancelHandshakeTimer(addr: string): void {
    this.#handshakeTimers.get(addr)?.cancel();
    this.#handshakeTimers.delete(addr);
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
    if (local && !this.#localFailed) return local;
    this.#wasSuggested = this.#suggested !== undefined && !this.#wasSuggested;
    return this.#wasSuggested ? this.#suggested : (remotes.choose() ?? local);
  }
}
