import type { Clock } from '../../../../../common/async/clock.ts';
import type { Semaphore } from '../../../../../common/async/semaphore.ts';
import { errorMessage, isSwarmError, SwarmError } from '../../../../../common/errors.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import type { Logger } from '../../../../../common/logger.ts';
import {
  VolumeMove_Phase as Phase,
  type VolumeMove,
  VolumeMoveProgress,
} from '../../../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../../../model/node-name.ts';
import { isActive } from '../../../../model/volumes/moves.ts';
import type { Store, WriteTx } from '../../../../store/types.ts';
import { callNodes, transfersOf } from '../../node-calls.ts';
import { waitUntilSealed, waitUntilStopped } from '../../waits.ts';
import type { CopyProgress, Transfer, VolumeCopier } from './copier.ts';
import { abandonMove, copiesOn, stopTasks, switchOwner } from './steps.ts';

export interface MoveRunnerComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly volumeCopier?: VolumeCopier | undefined;
  /** Limit the moves that check, and that copy, at a time. */
  readonly checking: Semaphore;
  readonly copying: Semaphore;
}

/** Each report of progress is a Raft entry. */
const PROGRESS_MS = 500;
/** A user is waiting for the check, and nothing is lost when it fails. */
const CHECK_ATTEMPTS = 5;
/** A final pass that is no longer than this is not worth shortening. */
const SHORT_PASS_MS = 1_000;

/** Another pass shortens the final one only while each takes at most half as long as the one before. */
export function isWorthAnotherPass(pass: number, lastMs: number, previousMs = Infinity): boolean {
  return pass < VOLUME_MOVE_LIMITS.passes.max && lastMs > SHORT_PASS_MS && lastMs <= previousMs / 2;
}

/**
 * Takes one move from its stored phase to its end. Each phase is committed before its work begins and can
 * be repeated, so a new leader just starts another runner.
 */
export class MoveRunner {
  readonly #components: MoveRunnerComponents;
  readonly #signal: AbortSignal;
  /** As this runner last wrote it. */
  #move: VolumeMove;

  constructor(components: MoveRunnerComponents, move: VolumeMove, signal: AbortSignal) {
    this.#components = components;
    this.#move = move;
    this.#signal = signal;
  }

  /** Rejects only if the outcome could not be stored. */
  async run(): Promise<void> {
    await this.#change({ epoch: this.#move.epoch + 1 });
    try {
      await this.#advance();
    } catch (error) {
      if (isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST')) throw error;
      const outcome = { phase: Phase.FAILED, error: describe(error) };
      await this.#write((tx, move) => abandonMove(tx, move, outcome));
    }
  }

  async #advance(): Promise<void> {
    const { checking, copying } = this.#components;
    if (this.#move.phase === Phase.CHECKING) {
      await this.#awaitCleanup();
      await checking.runAbortable(this.#signal, () => this.#check());
    }
    // A move whose tasks are stopped never waits for others.
    if (this.#move.phase <= Phase.COPYING)
      await copying.runAbortable(this.#signal, () => this.#precopy());
    if (this.#move.phase === Phase.STOPPING) {
      const sources = copiesOn(this.#move.fromNodeId, this.#move);
      await waitUntilStopped(this.#components, sources, this.#signal);
    }
    if (this.#move.phase <= Phase.SYNCING) {
      await this.#pass(Phase.SYNCING, 0);
      await this.#change({ phase: Phase.INSTALLING });
    }
    await this.#forEachTransfer((copier, transfer, signal) => copier.install(transfer, signal));
    await waitUntilSealed(this.#components, this.#move, this.#signal);
    await this.#write(switchOwner);
  }

  /** A repeated move may begin before the failed one is cleaned up, whose copy would be in its way. */
  #awaitCleanup(): Promise<void> {
    const { store, clock } = this.#components;
    const { toNodeId, volumes } = this.#move;
    const isInTheWay = (other: VolumeMove) =>
      other.needsCleanup &&
      other.toNodeId === toNodeId &&
      other.volumes.some((volume) => volumes.includes(volume));
    return callNodes(clock, { signal: this.#signal }, async () =>
      store.view((tx) => {
        if (!tx.find('move', { nodeId: toNodeId }).some(isInTheWay)) return;
        const message = `${nodeName(tx, toNodeId)} has not yet removed the copy of an earlier move`;
        throw new SwarmError('SWM_UNAVAILABLE', message);
      }),
    );
  }

  async #check(): Promise<void> {
    await this.#forEachTransfer(
      (copier, transfer, signal) => copier.check(transfer, signal),
      CHECK_ATTEMPTS,
    );
    await this.#change({ phase: Phase.QUEUED });
  }

  /** Copies while the tasks run, then stops them. */
  async #precopy(): Promise<void> {
    const { clock } = this.#components;
    let previousMs: number | undefined;
    for (let pass = this.#move.progress?.pass ?? 1; ; pass++) {
      const began = clock.monotonic();
      await this.#pass(Phase.COPYING, pass);
      const lastMs = clock.monotonic() - began;
      if (!isWorthAnotherPass(pass, lastMs, previousMs)) break;
      previousMs = lastMs;
    }
    await this.#write(stopTasks);
  }

  async #pass(phase: Phase, pass: number): Promise<void> {
    const { clock } = this.#components;
    const [first] = this.#move.volumes;
    await this.#change({
      phase,
      progress: VolumeMoveProgress.fromPartial({ pass, volume: first }),
    });
    let reportedAt = clock.monotonic();
    await this.#forEachTransfer((copier, transfer, signal, progressed) => {
      const onProgress = (counts: CopyProgress) => {
        progressed();
        if (clock.monotonic() - reportedAt < PROGRESS_MS) return;
        reportedAt = clock.monotonic();
        const progress = VolumeMoveProgress.fromPartial({
          ...counts,
          pass,
          volume: transfer.volume,
        });
        // The next phase's write fails too if this one does.
        this.#change({ progress }).catch(() => undefined);
      };
      return copier.copy(transfer, { isFinal: phase === Phase.SYNCING, onProgress, signal });
    });
  }

  async #forEachTransfer(
    call: (
      copier: VolumeCopier,
      transfer: Transfer,
      signal: AbortSignal,
      progressed: () => void,
    ) => Promise<void>,
    attempts: number = VOLUME_MOVE_LIMITS.attempts.max,
  ): Promise<void> {
    const { clock, volumeCopier } = this.#components;
    if (!volumeCopier) {
      const message = 'the leader cannot reach other nodes: its cluster-api is disabled';
      throw new SwarmError('SWM_FAILED_PRECONDITION', message);
    }
    for (const transfer of transfersOf(this.#move)) {
      await callNodes(clock, { signal: this.#signal, attempts }, (signal, progressed) =>
        call(volumeCopier, transfer, signal, progressed),
      );
    }
  }

  #change(change: Partial<VolumeMove>): Promise<void> {
    return this.#write((tx, move) => tx.update('move', { ...move, ...change }));
  }

  /** Throws if the move has ended, or another runner has taken it over. */
  async #write(step: (tx: WriteTx, move: VolumeMove) => void): Promise<void> {
    this.#signal.throwIfAborted();
    const { id, epoch } = this.#move;
    this.#move = await this.#components.store.update((tx) => {
      const move = tx.get('move', id);
      if (!move || !isActive(move) || move.epoch !== epoch) {
        throw new SwarmError('SWM_CONFLICT', `move ${id} has ended or was taken over`);
      }
      step(tx, move);
      return tx.get('move', id) ?? move;
    });
  }
}

function describe(error: unknown): string {
  const hint = isSwarmError(error) ? error.hint : undefined;
  return hint ? `${errorMessage(error)}\n${hint}` : errorMessage(error);
}
