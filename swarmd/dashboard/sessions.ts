import { createHash, randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { Caller } from '../../common/access.ts';
import { onAbort } from '../../common/async/abort.ts';
import type { Clock } from '../../common/async/clock.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import type { Grant } from './grants.ts';

export interface Session {
  readonly caller: Caller;
  readonly expiresAt: number;
  /** Aborts when the session ends. */
  readonly signal: AbortSignal;
  end(): void;
}

interface Entry extends Session {
  readonly grant: Grant;
}

/** One-time login codes and the sessions that they open. Both are in memory only. */
export class Sessions {
  readonly #codes: SecretTable;
  readonly #sessions: SecretTable;

  constructor(clock: Clock) {
    this.#codes = new SecretTable(clock, DASHBOARD_LIMITS.link.max * 1000);
    this.#sessions = new SecretTable(clock, DASHBOARD_LIMITS.session.max * 1000);
  }

  createCode(grant: Grant): string {
    return this.#codes.add(grant);
  }

  /** Undefined if the code is unknown, used or expired. */
  redeem(code: string): Grant | undefined {
    const entry = this.#codes.find(code);
    entry?.end();
    return entry?.grant;
  }

  /** Returns the session's key. */
  open(grant: Grant): string {
    return this.#sessions.add({ ...grant, caller: { ...grant.caller, Via: 'dashboard' } });
  }

  find(key: string): Session | undefined {
    return this.#sessions.find(key);
  }

  endAll(): void {
    this.#codes.clear();
    this.#sessions.clear();
  }
}

/** Grants under random secrets, which expire. Indexed by hash, so a lookup's timing reveals nothing. */
class SecretTable {
  readonly #clock: Clock;
  readonly #lifetimeMs: number;
  readonly #entries = new Map<string, Entry>();

  constructor(clock: Clock, lifetimeMs: number) {
    this.#clock = clock;
    this.#lifetimeMs = lifetimeMs;
  }

  add(grant: Grant): string {
    const { caller } = grant;
    // Per user, so that nobody can log others out.
    const own = [...this.#entries.values()].filter((entry) => entry.caller.Name === caller.Name);
    if (own.length >= DASHBOARD_LIMITS.logins.max) own[0]?.end();
    const secret = randomBytes(32).toString('base64url');
    const hash = hashOf(secret);
    const ended = new AbortController();
    const { signal } = ended;
    const end = () => ended.abort(new Error('the session has ended'));
    // Each open request of a session listens.
    setMaxListeners(0, signal);
    const expiresAt = this.#clock.now() + this.#lifetimeMs;
    this.#entries.set(hash, { grant, caller, signal, expiresAt, end });
    const timer = this.#clock.setTimer(this.#lifetimeMs, end);
    const unwatch = grant.watch(end);
    onAbort(signal, () => {
      this.#entries.delete(hash);
      timer.cancel();
      unwatch();
    });
    return secret;
  }

  find(secret: string): Entry | undefined {
    return this.#entries.get(hashOf(secret));
  }

  clear(): void {
    for (const entry of this.#entries.values()) entry.end();
  }
}

function hashOf(secret: string): string {
  return createHash('sha256').update(secret).digest('hex');
}
