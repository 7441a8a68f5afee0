import { waitFor } from '../../common/async/abort.ts';
import type { Clock, Timer } from '../../common/async/clock.ts';
import { Listeners } from '../../common/async/listeners.ts';
import type { Startable } from '../../common/async/startable.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';

const RETRY_MS = 1_000;

export interface LeadershipFollowerComponents<R extends Startable> {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Makes what runs while this manager leads; asked anew for each leadership. */
  readonly createRole: () => R;
}

/**
 * Starts the leader's role when this manager begins to lead and stops it when that ends, strictly one
 * after the other however fast leadership comes and goes.
 */
export class LeadershipFollower<R extends Startable> {
  readonly #components: LeadershipFollowerComponents<R>;
  readonly #listeners = new Listeners<[failure: unknown]>();
  #leading = false;
  #stopped = false;
  /** Counts leaderships: a role serves one, since others may have led in between. */
  #term = 0;
  #role: { readonly role: R; readonly term: number } | undefined;
  #retry: Timer | undefined;
  #work: Promise<void> = Promise.resolve();

  constructor(components: LeadershipFollowerComponents<R>) {
    this.#components = components;
  }

  /** The role once it runs whole. */
  get role(): R | undefined {
    return this.#leading && this.#role?.term === this.#term ? this.#role.role : undefined;
  }

  follow(isLeader: boolean): void {
    if (isLeader) this.#term++;
    this.#leading = isLeader;
    this.#settle();
  }

  /** Resolves with the next role that runs; rejects when one fails to start. */
  started(signal: AbortSignal): Promise<void> {
    if (this.role) return Promise.resolve();
    return waitFor(signal, (resolve, reject) =>
      this.#listeners.add((failure) => (failure === undefined ? resolve() : reject(failure))),
    );
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    this.#leading = false;
    this.#retry?.cancel();
    this.#settle();
    await this.#work;
  }

  #settle(): void {
    this.#work = this.#work.then(async () => {
      if (this.#role && !this.role) await this.#end(this.#role.role);
      if (this.#leading && !this.#stopped && !this.#role) await this.#begin(this.#term);
    });
  }

  async #begin(term: number): Promise<void> {
    const { createRole, logger, clock } = this.#components;
    const role = createRole();
    try {
      await role.start();
    } catch (error) {
      if (!this.#leading || this.#term !== term) return;
      logger.error({ err: errorMessage(error) }, 'failed to start the leader components');
      this.#listeners.emit(error);
      this.#retry = clock.setTimer(RETRY_MS, () => this.#settle());
      return;
    }
    this.#role = { role, term };
    if (!this.role) return;
    logger.info('this manager is now the leader');
    this.#listeners.emit(undefined);
  }

  async #end(role: R): Promise<void> {
    this.#role = undefined;
    await role.stop();
    this.#components.logger.info('this manager is no longer the leader');
  }
}
