import type { Status } from 'raft-ts';
import { unlessAborted } from '../../../common/async/abort.ts';
import { SwarmError } from '../../../common/base/errors.ts';

export interface TransferInit {
  readonly selfId: number;
  readonly isRaftLeader: () => boolean;
  readonly status: () => Status;
  readonly isReachable: (raftId: number) => boolean;
  readonly transferLeader: (to: number) => void;
}

/** Leadership transfer (Raft thesis 3.10). The leader accepts no proposals during it. */
export class Transfer {
  readonly #init: TransferInit;
  #waiters: { resolve(): void; reject(error: unknown): void }[] = [];
  #active = false;

  constructor(init: TransferInit) {
    this.#init = init;
  }

  get active(): boolean {
    return this.#active;
  }

  /**
   * Resolves when this manager is no longer the leader. The core aborts after an election timeout.
   */
  async start(signal?: AbortSignal, among?: readonly number[]): Promise<void> {
    signal?.throwIfAborted();
    const transferee = this.#transferee(among);
    if (transferee === undefined) {
      const message = 'No other manager can take over leadership now.';
      throw new SwarmError('SWM_FAILED_PRECONDITION', message);
    }
    this.#active = true;
    this.#init.transferLeader(transferee);
    const handedOver = new Promise<void>((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
    });
    return signal ? unlessAborted(handedOver, signal) : handedOver;
  }

  /** Call on every role change and every tick. */
  check(): void {
    if (!this.#active) return;
    const leads = this.#init.isRaftLeader();
    if (leads && this.#init.status().leadTransferee !== 0) return;
    this.#active = false;
    for (const waiter of this.#waiters.splice(0)) {
      if (!leads) waiter.resolve();
      else {
        const message = 'The leadership transfer timed out.';
        waiter.reject(new SwarmError('SWM_UNAVAILABLE', message));
      }
    }
  }

  close(reason: SwarmError): void {
    this.#active = false;
    for (const waiter of this.#waiters.splice(0)) waiter.reject(reason);
  }

  /** The reachable voter with the longest log. */
  #transferee(among: readonly number[] | undefined): number | undefined {
    const { selfId, isReachable } = this.#init;
    return this.#init
      .status()
      .progress.filter(({ id, isLearner }) => id !== selfId && !isLearner && isReachable(id))
      .filter(({ id }) => among?.includes(id) ?? true)
      .sort((a, b) => b.match - a.match || a.id - b.id)[0]?.id;
  }
}
