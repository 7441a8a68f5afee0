import { randomBytes } from 'node:crypto';
import { setMaxListeners } from 'node:events';
import type { Caller } from '../../common/api/access/roles.ts';
import { onAbort } from '../../common/async/abort.ts';
import type { Clock, Timer } from '../../common/async/clock.ts';
import { SwarmError } from '../../common/base/errors.ts';
import { groupBy } from '../../common/base/group-by.ts';
import { DASHBOARD_LIMITS } from '../../common/limits/dashboard.ts';
import type { UserAuthenticator } from '../api/users/authenticator.ts';
import { digestOf, type Login } from '../api/users/login.ts';
import { type Grant, verifyCredential } from './grants.ts';
import type { LoginsFile, StoredLogin } from './logins-file.ts';

export interface Session {
  readonly caller: Caller;
  readonly expiresAt: number;
  /** Aborts when the session ends or is suspended. */
  readonly signal: AbortSignal;
}

export interface SessionsComponents {
  readonly clock: Clock;
  readonly users: Pick<UserAuthenticator, 'refresh' | 'watch'>;
  readonly file: Pick<LoginsFile, 'save'>;
}

type LoginType = StoredLogin['type'];

interface Entry {
  readonly login: StoredLogin;
  readonly expiry: Timer;
  /** Set while the grant is verified and watched. */
  active?: AbortController | undefined;
}

/**
 * One-time login codes and the sessions that they open. After a restart, and while this manager has no
 * leader, a login is suspended: it is kept, but must be verified again before it is used.
 */
export class Sessions {
  readonly #components: SessionsComponents;
  /** By digest, so a lookup's timing reveals nothing. Oldest first. */
  readonly #entries = new Map<string, Entry>();
  /** The current connection of each tunnel. */
  readonly #tunnels = new Map<string, AbortSignal>();
  #isStopped = false;

  constructor(components: SessionsComponents, stored: readonly StoredLogin[] = []) {
    this.#components = components;
    for (const login of stored) this.#insert(login);
  }

  createCode(grant: Grant): Promise<string> {
    return this.#add('link', grant);
  }

  /** Undefined if the code is unknown, used or expired. */
  async redeem(code: string): Promise<Grant | undefined> {
    const entry = this.#lookUp('link', code);
    if (!entry || !(await this.#activate(entry)) || !this.#has(entry)) return undefined;
    await this.#end([entry]);
    return entry.login.grant;
  }

  /** Resolves with the session's key. */
  open(grant: Grant): Promise<string> {
    return this.#add('session', { ...grant, caller: { ...grant.caller, Via: 'dashboard' } });
  }

  /** Undefined if the session has ended. Throws if it is suspended and cannot be verified now. */
  async find(key: string): Promise<Session | undefined> {
    const entry = this.#lookUp('session', key);
    const signal = entry && (await this.#activate(entry));
    if (!entry || !signal) return undefined;
    return { caller: entry.login.grant.caller, expiresAt: entry.login.expiresAt, signal };
  }

  /** Ends a suspended session too. */
  async close(key: string): Promise<Omit<Session, 'signal'> | undefined> {
    const entry = this.#lookUp('session', key);
    if (!entry) return undefined;
    await this.#end([entry]);
    return { caller: entry.login.grant.caller, expiresAt: entry.login.expiresAt };
  }

  /** Keeps a tunnel's logins valid until `closed` aborts. Returns whether it has any. */
  attachTunnel(tunnel: string, closed: AbortSignal): boolean {
    const logins = () => this.#where(({ grant }) => grant.tunnel === tunnel);
    this.#tunnels.set(tunnel, closed);
    onAbort(closed, () => {
      // A client may reconnect before its previous connection is seen to be dead.
      if (this.#tunnels.get(tunnel) !== closed) return;
      this.#tunnels.delete(tunnel);
      void this.#end(logins());
    });
    return logins().length > 0;
  }

  endAll(): Promise<void> {
    return this.#end([...this.#entries.values()]);
  }

  /** Closes the sessions' streams, and leaves the logins on disk for the next run. */
  stop(): void {
    this.#isStopped = true;
    for (const entry of this.#entries.values()) this.#drop(entry);
  }

  async #add(type: LoginType, grant: Grant): Promise<string> {
    this.#requireRunning();
    const secret = randomBytes(32).toString('base64url');
    // The tunnel has closed since the grant was verified.
    if (this.#isDetached(grant)) return secret;
    const evicted = this.#nextEviction(type, grant.caller.Name);
    if (evicted) this.#drop(evicted);
    const expiresAt = this.#components.clock.now() + lifetimeMs(type);
    this.#insert({ type, digest: digestOf(secret).toString('hex'), expiresAt, grant });
    await this.#save();
    return secret;
  }

  /** Evicts the user's own login, or one of the user with the most, so nobody can log others out. */
  #nextEviction(type: LoginType, user: string): Entry | undefined {
    const own = this.#where((login) => login.type === type && login.grant.caller.Name === user);
    if (own.length >= DASHBOARD_LIMITS.logins.max) return own[0];
    if (this.#entries.size < DASHBOARD_LIMITS.allLogins.max) return undefined;
    const byUser = groupBy(this.#entries.values(), ({ login }) => login.grant.caller.Name);
    return [...byUser.values()].sort((a, b) => b.length - a.length)[0]?.[0];
  }

  #insert(login: StoredLogin): void {
    const { clock } = this.#components;
    // The clock may have been set back since the login.
    const remainingMs = Math.min(login.expiresAt - clock.now(), lifetimeMs(login.type));
    if (remainingMs <= 0) return;
    const entry: Entry = {
      login,
      expiry: clock.setTimer(remainingMs, () => void this.#end([entry])),
    };
    this.#entries.set(login.digest, entry);
  }

  #lookUp(type: LoginType, secret: string): Entry | undefined {
    this.#requireRunning();
    const entry = this.#entries.get(digestOf(secret).toString('hex'));
    return entry?.login.type === type ? entry : undefined;
  }

  /** Undefined if the login has ended. */
  async #activate(entry: Entry): Promise<AbortSignal | undefined> {
    if (entry.active) return entry.active.signal;
    const { grant } = entry.login;
    const user =
      grant.credential && (await verifyCredential(this.#components.users, grant.credential));
    this.#requireRunning();
    if (grant.credential && !user) await this.#end([entry]);
    if (!this.#has(entry)) return undefined;
    if (this.#isDetached(grant)) {
      throw new SwarmError(
        'SWM_UNAVAILABLE',
        'the "swarmctl dashboard" of this login has not reconnected',
        {
          hint: 'If it has exited, run it again and open its new link.',
        },
      );
    }
    entry.active ??= this.#watch(entry, user);
    return entry.active.signal;
  }

  #watch(entry: Entry, user: Login | undefined): AbortController {
    const active = new AbortController();
    // Each open request of a session listens.
    setMaxListeners(0, active.signal);
    if (!user) return active;
    const unwatch = this.#components.users.watch(user, () => {
      suspend(entry);
      // This ends a revoked login. Without a leader it fails, and the login stays suspended.
      this.#activate(entry).catch(() => undefined);
    });
    onAbort(active.signal, unwatch);
    return active;
  }

  async #end(entries: readonly Entry[]): Promise<void> {
    for (const entry of entries) this.#drop(entry);
    if (entries.length > 0) await this.#save();
  }

  #drop(entry: Entry): void {
    this.#entries.delete(entry.login.digest);
    entry.expiry.cancel();
    suspend(entry);
  }

  #save(): Promise<void> {
    return this.#components.file.save(Array.from(this.#entries.values(), ({ login }) => login));
  }

  #where(matches: (login: StoredLogin) => boolean): Entry[] {
    return [...this.#entries.values()].filter(({ login }) => matches(login));
  }

  #has({ login }: Entry): boolean {
    return this.#entries.has(login.digest);
  }

  #isDetached({ tunnel }: Grant): boolean {
    return tunnel !== undefined && !this.#tunnels.has(tunnel);
  }

  /** A 401 during shutdown would make the page discard its key. */
  #requireRunning(): void {
    if (this.#isStopped) throw new SwarmError('SWM_UNAVAILABLE', 'the daemon is shutting down');
  }
}

function suspend(entry: Entry): void {
  entry.active?.abort(new Error('the session has ended or is suspended'));
  entry.active = undefined;
}

function lifetimeMs(type: LoginType): number {
  return DASHBOARD_LIMITS[type].max * 1000;
}
