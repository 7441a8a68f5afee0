import type { Semaphore } from '../../../../../common/async/semaphore.ts';
import { SwarmError } from '../../../../../common/base/errors.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import {
  VolumeMove_Phase as Phase,
  type VolumeMove,
  VolumeMoveProgress,
} from '../../../../../proto/gen/swarm/objects.ts';
import type { ControllerComponents } from '../../../../controller/controller.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { mayShrink } from '../../../../model/volumes/copies/lineage.ts';
import { FINAL_PASS, transferId } from '../../../../model/volumes/moves.ts';
import type { ReadTx } from '../../../../store/types.ts';
import type { Copy } from '../../../holds/holds.ts';
import { requirePort } from '../../../node-calls.ts';
import type { Session } from '../../../session.ts';
import type { Source, Step } from '../../runner.ts';
import type { CopyProgress, Transfer, VolumeCopier } from './copier.ts';
import { abandonMove, copiesOn, isSealed, stopTasks, switchOwner } from './steps.ts';

export interface MoveComponents extends ControllerComponents {
  readonly volumeCopier?: VolumeCopier | undefined;
}

/** Limit the moves that check, and that copy, at a time. */
export interface MoveQueues {
  readonly checking: Semaphore;
  readonly copying: Semaphore;
}

const STEPS: Partial<Record<Phase, Step>> = {
  [Phase.CHECKING]: 'check',
  [Phase.QUEUED]: 'stage',
  [Phase.COPYING]: 'stage',
  [Phase.STOPPING]: 'stop',
  [Phase.SYNCING]: 'stop',
  [Phase.INSTALLING]: 'install',
};
/** A user is waiting for the check, and nothing is lost when it fails. */
const CHECK_ATTEMPTS = 5;
/** A final pass that is no longer than this is not worth shortening. */
const SHORT_PASS_MS = 1_000;

export function transfersOf(move: VolumeMove): Transfer[] {
  const { volumes, fromNodeId, toNodeId, epoch, isStamped } = move;
  const common = { fromNodeId, toNodeId, epoch, isStamped };
  return volumes.map((volume) => ({ id: transferId(move, volume), volume, ...common }));
}

/** Another node's live volumes. What differs is the final pass, after their writers have stopped. */
export class MoveSource implements Source {
  readonly #session: Session<VolumeMove, MoveComponents>;
  readonly #queues: MoveQueues;

  constructor(session: Session<VolumeMove, MoveComponents>, queues: MoveQueues) {
    this.#session = session;
    this.#queues = queues;
  }

  get step(): Step | undefined {
    return STEPS[this.#move.phase];
  }

  async check(): Promise<void> {
    await this.#awaitCleanup();
    await this.#queues.checking.runAbortable(this.#session.signal, () =>
      this.#forEachTransfer(
        (copier, transfer, signal) => copier.check(transfer, signal),
        CHECK_ATTEMPTS,
      ),
    );
    await this.#session.change({ phase: Phase.QUEUED });
  }

  stage(): Promise<void> {
    const { components, signal } = this.#session;
    return this.#queues.copying.runAbortable(signal, async () => {
      let previousMs = Infinity;
      for (let pass = this.#move.progress?.pass ?? 1; ; pass++) {
        const began = components.clock.monotonic();
        await this.#pass(Phase.COPYING, pass);
        const lastMs = components.clock.monotonic() - began;
        if (!isWorthAnotherPass(pass, lastMs, previousMs)) return;
        previousMs = lastMs;
      }
    });
  }

  hold(): Promise<void> {
    return this.#session.write(stopTasks);
  }

  stoppedCopies(): Copy[] {
    return copiesOn(this.#move.fromNodeId, this.#move);
  }

  /** A move whose tasks are stopped never waits for others. */
  async seal(): Promise<void> {
    await this.#pass(Phase.SYNCING, FINAL_PASS);
    await this.#session.change({ phase: Phase.INSTALLING });
  }

  install(): Promise<void> {
    return this.#forEachTransfer((copier, transfer, signal) => copier.install(transfer, signal));
  }

  isInstalled(tx: ReadTx): boolean {
    return isSealed(tx, this.#move);
  }

  commit(): Promise<void> {
    return this.#session.write(switchOwner);
  }

  async fail(cause: unknown): Promise<void> {
    const outcome = { phase: Phase.FAILED, error: this.#session.describe(cause) };
    await this.#session.write((tx, move) => abandonMove(tx, move, outcome));
  }

  get #move(): VolumeMove {
    return this.#session.record;
  }

  /** A repeated move may begin before the failed one is cleaned up, whose copy would be in its way. */
  #awaitCleanup(): Promise<void> {
    const { toNodeId, volumes } = this.#move;
    const isInTheWay = (other: VolumeMove) =>
      other.needsCleanup &&
      other.toNodeId === toNodeId &&
      other.volumes.some((volume) => volumes.includes(volume));
    return this.#session.call(async () =>
      this.#session.components.store.view((tx) => {
        if (!tx.find('move', { nodeId: toNodeId }).some(isInTheWay)) return;
        const message = `${nodeName(tx, toNodeId)} has not yet removed the copy of an earlier move`;
        throw new SwarmError('SWM_UNAVAILABLE', message);
      }),
    );
  }

  async #pass(phase: Phase, pass: number): Promise<void> {
    const progressOf = (volume = '', counts?: CopyProgress) =>
      VolumeMoveProgress.fromPartial({ ...counts, pass, volume });
    await this.#session.change({ phase, progress: progressOf(this.#move.volumes[0]) });
    const report = this.#session.progressWriter<VolumeMoveProgress>((tx, move, progress) =>
      tx.update('move', { ...move, progress }),
    );
    await this.#forEachTransfer((copier, transfer, signal, progressed) => {
      const onProgress = (counts: CopyProgress) => {
        progressed();
        report(progressOf(transfer.volume, counts));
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
    attempts?: number,
  ): Promise<void> {
    const copier = requirePort(this.#session.components.volumeCopier);
    for (const at of this.#move.volumes.keys()) {
      await this.#session.call(
        (signal, progressed) => {
          const transfer = transfersOf(this.#move)[at] as Transfer;
          const isQueue = this.#session.components.store.view((tx) =>
            mayShrink(tx, transfer.volume),
          );
          return call(
            copier,
            isQueue ? { ...transfer, mayShrink: true } : transfer,
            signal,
            progressed,
          );
        },
        { attempts },
      );
    }
  }
}

/** Another pass shortens the final one only while each takes at most half as long as the one before. */
function isWorthAnotherPass(pass: number, lastMs: number, previousMs: number): boolean {
  return pass < VOLUME_MOVE_LIMITS.passes.max && lastMs > SHORT_PASS_MS && lastMs <= previousMs / 2;
}
