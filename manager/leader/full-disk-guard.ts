import type { Clock, Timer } from '../../common/async/clock.ts';
import { Listeners } from '../../common/async/listeners.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { Consensus, ReserveUse } from '../consensus/index.ts';
import type { StorageFault } from '../model/health/storage-fault.ts';
import type { Store } from '../store/types.ts';

/** Covers the agents' reconnection, a task's grace period and its cleanup. */
const REMOVAL_WINDOW_MS = 120_000;
const HAND_OVER_RETRY_MS = 5_000;

export interface FullDiskGuardComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly store: Pick<Store, 'view'>;
  readonly consensus: Pick<
    Consensus,
    | 'isLeader'
    | 'failure'
    | 'members'
    | 'reserveUse'
    | 'onReserveUse'
    | 'onLeadership'
    | 'transferLeadership'
  >;
  /** Starts or stops the leader's controllers and the dispatcher. */
  readonly runRole: (runs: boolean) => void;
}

/**
 * Runs the leader's role, and rations the Raft log's reserve while the disk is full. A manager with
 * space gets the leadership. Otherwise the role stops once the reserve is low, and runs only for a
 * while after each removal: crash loops would use up what the removal of their cause needs.
 */
export class FullDiskGuard {
  readonly #components: FullDiskGuardComponents;
  readonly #listeners = new Listeners();
  #isRoleRunning = false;
  #window: Timer | undefined;
  #handOver: Timer | undefined;

  constructor(components: FullDiskGuardComponents) {
    this.#components = components;
    components.consensus.onLeadership(() => this.#reconcile());
    components.consensus.onReserveUse(() => this.#reconcile());
  }

  get reserveUse(): ReserveUse | undefined {
    return this.#components.consensus.reserveUse;
  }

  get fault(): StorageFault | undefined {
    const { failure, reserveUse: use } = this.#components.consensus;
    if (failure) {
      const cause = errorMessage(failure.cause);
      return { stage: 'stopped', cause, hint: failure.hint, since: use?.since };
    }
    const stage = use?.isLow && !this.#window ? 'suspended' : 'refusing';
    return use && { stage, cause: use.cause, since: use.since };
  }

  /** `fault` may have changed. A failure of Raft is a change of the members instead. */
  onChange(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  onRemoval(): void {
    this.#window?.cancel();
    this.#window = this.#components.clock.setTimer(REMOVAL_WINDOW_MS, () => {
      this.#window = undefined;
      this.#reconcile();
    });
    this.#reconcile();
  }

  stop(): void {
    this.#window?.cancel();
    this.#handOver?.cancel();
  }

  #reconcile(): void {
    const { consensus, runRole } = this.#components;
    const runs = consensus.isLeader && this.fault?.stage !== 'suspended';
    if (runs !== this.#isRoleRunning) runRole(runs);
    this.#isRoleRunning = runs;
    this.#listeners.emit();
    if (consensus.isLeader && this.reserveUse && !this.#handOver) this.#tryHandOver();
  }

  #tryHandOver(): void {
    const { clock, consensus, logger, store } = this.#components;
    const others = consensus.members().filter(({ self }) => !self);
    if (others.length === 0) return;
    this.#handOver = clock.setTimer(HAND_OVER_RETRY_MS, () => {
      this.#handOver = undefined;
      this.#reconcile();
    });
    const withSpace = store.view((tx) =>
      others.filter(({ nodeId }) => !tx.get('node', nodeId)?.diskFault).map(({ raftId }) => raftId),
    );
    consensus.transferLeadership(undefined, withSpace).catch((error: unknown) => {
      logger.debug({ err: errorMessage(error) }, 'the disk is full, and no manager took over');
    });
  }
}
