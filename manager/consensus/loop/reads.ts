import { waitFor } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { SwarmError } from '../../../common/base/errors.ts';
import type { Random } from '../../../common/base/random.ts';

export interface ReadsComponents {
  readonly clock: Clock;
  readonly random: Random;
}

export interface ReadsInit {
  /** Sends a ReadIndex request to the core; the response, if any, has the same `ctx`. */
  readonly request: (ctx: Uint8Array) => void;
  /** The error to fail reads with once the wait for a leader has timed out; otherwise undefined. */
  readonly noLeaderError: () => SwarmError | undefined;
  /** Schedules a call of `pump`. */
  readonly wake: () => void;
  readonly appliedIndex: () => number;
}

interface Waiter {
  resolve(index: number): void;
  reject(error: unknown): void;
}

interface Round {
  key: string;
  startedAt: number;
  readonly waiters: Waiter[];
}

const RETRY_MS = 500;
const CTX_SIZE = 16;

/**
 * Linearizable reads by ReadIndex (Raft thesis 6.4). One round runs at a time and serves the reads
 * that were waiting when it started; later reads must wait for the next round. A lost round is
 * retried with a new context, and responses to the old one are ignored.
 */
export class Reads {
  readonly #clock: Clock;
  readonly #init: ReadsInit;
  /** Random, so that responses to a previous run of this process are ignored. */
  readonly #prefix: Uint8Array;
  #counter = 0;
  #waiting: Waiter[] = [];
  #round: Round | undefined;
  /** Confirmed, but not yet applied. */
  #confirmed: { readonly index: number; readonly waiters: readonly Waiter[] }[] = [];

  constructor(components: ReadsComponents, init: ReadsInit) {
    this.#clock = components.clock;
    this.#init = init;
    this.#prefix = components.random.bytes(CTX_SIZE - 6);
  }

  read(signal?: AbortSignal): Promise<number> {
    if (signal?.aborted) return Promise.reject(signal.reason);
    const failure = this.#init.noLeaderError();
    if (failure) return Promise.reject(failure);
    return waitFor(signal, (resolve, reject) => {
      this.#waiting.push({ resolve, reject });
      this.#init.wake();
      // An aborted read stays in its round, where settling it has no effect.
      return () => {};
    });
  }

  /** Starts a round if reads are waiting and none is in progress. */
  pump(): void {
    if (this.#round || this.#waiting.length === 0) return;
    this.#round = { key: '', startedAt: 0, waiters: this.#waiting };
    this.#waiting = [];
    this.#ask(this.#round);
  }

  /** Restarts the round in progress: its request was dropped, or went to the previous leader. */
  leaderChanged(): void {
    if (!this.#round) return;
    this.#waiting = [...this.#round.waiters, ...this.#waiting];
    this.#round = undefined;
    this.#init.wake();
  }

  answered(ctx: Uint8Array, index: number): void {
    const round = this.#round;
    if (!round || round.key !== keyOf(ctx)) return;
    this.#round = undefined;
    this.#confirmed.push({ index, waiters: round.waiters });
    this.applied(this.#init.appliedIndex());
    if (this.#waiting.length > 0) this.#init.wake();
  }

  /** The list is sorted, because later rounds never have lower indexes. */
  applied(index: number): void {
    while (this.#confirmed.length > 0 && this.#confirmed[0]!.index <= index) {
      const { waiters, index: at } = this.#confirmed.shift()!;
      for (const waiter of waiters) waiter.resolve(at);
    }
  }

  /** Call on every tick. */
  tick(): void {
    if (!this.#round && this.#waiting.length === 0) return;
    const failure = this.#init.noLeaderError();
    if (failure) this.#rejectUnanswered(failure);
    const round = this.#round;
    if (round && this.#clock.monotonic() - round.startedAt >= RETRY_MS) this.#ask(round);
  }

  close(error: SwarmError): void {
    this.#rejectUnanswered(error);
    for (const { waiters } of this.#confirmed.splice(0)) {
      for (const waiter of waiters) waiter.reject(error);
    }
  }

  #ask(round: Round): void {
    const ctx = Buffer.alloc(CTX_SIZE);
    ctx.set(this.#prefix);
    ctx.writeUIntBE(++this.#counter, CTX_SIZE - 6, 6);
    round.key = keyOf(ctx);
    round.startedAt = this.#clock.monotonic();
    this.#init.request(ctx);
  }

  #rejectUnanswered(error: SwarmError): void {
    const waiters = [...(this.#round?.waiters ?? []), ...this.#waiting];
    this.#round = undefined;
    this.#waiting = [];
    for (const waiter of waiters) waiter.reject(error);
  }
}

function keyOf(ctx: Uint8Array): string {
  return Buffer.from(ctx.buffer, ctx.byteOffset, ctx.length).toString('latin1');
}
