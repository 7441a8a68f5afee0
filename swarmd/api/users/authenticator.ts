import type { IncomingMessage } from 'node:http';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import { USER_LIMITS } from '../../../common/limits/users.ts';
import type { Commit } from '../../../manager/index.ts';
import { setCaller } from '../access/caller.ts';
import { catchUp, requireManager } from '../guards.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import { isNarrowed, type Login, logIn, type Proof, tokenProof } from './login.ts';

/** A check and the pause before it add up to the stated limit. */
const LEADER_TIMEOUT_MS = (USER_LIMITS.leaderless.max * 1000) / 2;

const logins = new WeakMap<IncomingMessage, Login>();

export function setLogin(request: IncomingMessage, login: Login): void {
  logins.set(request, login);
  setCaller(request, login.caller);
}

/** Undefined for a caller that is not a stored user. */
export function loginOf(request: IncomingMessage): Login | undefined {
  return logins.get(request);
}

export interface UserAuthenticatorComponents {
  readonly node: SwarmNodeApi;
  readonly clock: Clock;
}

interface Watch {
  readonly login: Login;
  readonly onRevoked: () => void;
  expiry?: Timer;
}

/** Authenticates users against the store, and reports when a login loses its rights. */
export class UserAuthenticator {
  readonly #node: SwarmNodeApi;
  readonly #clock: Clock;
  readonly #watches = new Set<Watch>();
  /** Set while there are watches; an idle daemon has no subscription and no timer. */
  #unfollow: (() => void) | undefined;

  constructor({ node, clock }: UserAuthenticatorComponents) {
    this.#node = node;
    this.#clock = clock;
  }

  async byToken(token: string): Promise<Login> {
    return this.refresh(tokenProof(token));
  }

  /**
   * Looks the credential up with a linearizable read, so a revocation counts on every manager as soon
   * as it is acknowledged. Throws SWM_UNAUTHENTICATED, and SWM_NO_LEADER rather than trust a stale store.
   */
  async refresh(proof: Proof): Promise<Login> {
    const manager = requireManager(this.#node);
    await catchUp(manager, this.#clock, LEADER_TIMEOUT_MS);
    return manager.readLocal((tx) => logIn(tx, proof, this.#clock.now()));
  }

  /** The login according to this manager's own store, which may lag. */
  peek(proof: Proof): Login | undefined {
    try {
      return this.#node.manager?.readLocal((tx) => logIn(tx, proof, this.#clock.now()));
    } catch {
      return undefined;
    }
  }

  /**
   * Calls `onRevoked` once, never synchronously, when `login` is removed, expired, revoked or narrowed,
   * or when this node can no longer tell. Returns a function that ends the watch.
   */
  watch(login: Login, onRevoked: () => void): () => void {
    const watch: Watch = { login, onRevoked };
    this.#watches.add(watch);
    this.#unfollow ??= this.#follow();
    // The store may have changed since the login.
    queueMicrotask(() => this.#check(watch));
    return () => this.#end(watch);
  }

  #follow(): () => void {
    const { manager } = this.#node;
    let timer: Timer | undefined;
    let isFollowing = true;
    const revokeAll = () => {
      if (isFollowing) for (const watch of [...this.#watches]) this.#revoke(watch);
    };
    const confirmLater = () => {
      if (!isFollowing || !manager) return;
      timer = this.#clock.setTimer(LEADER_TIMEOUT_MS, () =>
        catchUp(manager, this.#clock, LEADER_TIMEOUT_MS).then(confirmLater, revokeAll),
      );
    };
    const unsubscribe = manager?.subscribe((commit) => this.#onCommit(commit));
    const offState = this.#node.onState(() => {
      if (this.#node.manager !== manager) revokeAll();
    });
    confirmLater();
    return () => {
      isFollowing = false;
      timer?.cancel();
      unsubscribe?.();
      offState();
    };
  }

  #onCommit({ changes, restored }: Commit): void {
    if (!restored && !changes.some(({ kind }) => kind === 'user')) return;
    for (const watch of [...this.#watches]) this.#check(watch);
  }

  #check(watch: Watch): void {
    if (!this.#watches.has(watch)) return;
    const current = this.peek(watch.login);
    if (!current || isNarrowed(watch.login.caller, current.caller)) {
      this.#revoke(watch);
      return;
    }
    watch.expiry?.cancel();
    if (current.expiresAt === Infinity) return;
    const remainingMs = current.expiresAt - this.#clock.now();
    watch.expiry = this.#clock.setTimer(remainingMs, () => this.#check(watch));
  }

  #revoke(watch: Watch): void {
    if (!this.#watches.has(watch)) return;
    this.#end(watch);
    watch.onRevoked();
  }

  #end(watch: Watch): void {
    watch.expiry?.cancel();
    this.#watches.delete(watch);
    if (this.#watches.size > 0) return;
    this.#unfollow?.();
    this.#unfollow = undefined;
  }
}
