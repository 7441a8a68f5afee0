import { Semaphore } from '../../../../../common/async/semaphore.ts';
import { VOLUME_MOVE_LIMITS } from '../../../../../common/limits/volume-move.ts';
import {
  VolumeMove_Phase as Phase,
  type VolumeMove,
} from '../../../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  type Controller,
  type Key,
  keysFor,
} from '../../../../controller/controller.ts';
import { nodeName } from '../../../../model/node-name.ts';
import { isDown } from '../../../../model/nodes.ts';
import { isActive, phaseName } from '../../../../model/volumes/moves.ts';
import type { ReadTx, StoreChange } from '../../../../store/types.ts';
import { cleanUp } from './cleanup.ts';
import { MoveRunner, type MoveRunnerComponents } from './runner.ts';
import { abandonMove } from './steps.ts';

export type VolumeMoverComponents = Omit<MoveRunnerComponents, 'checking' | 'copying'>;

type Duty = 'run' | 'fail' | 'clean';

/** Runs, fails or cleans up each move. An attempt lasts until the move's duty changes. */
export class VolumeMover implements Controller {
  readonly name = 'volume-moves';
  /** Short, because a service may be stopped for the move. */
  readonly backoff = { initialMs: 1_000, maxMs: 5_000 };
  readonly #components: MoveRunnerComponents;
  /** The duties of the running attempts, by move. */
  readonly #duties = new Map<string, Duty>();

  constructor(components: VolumeMoverComponents) {
    const { max } = VOLUME_MOVE_LIMITS.copying;
    this.#components = { ...components, checking: new Semaphore(max), copying: new Semaphore(max) };
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysFor('move', tx.all('move'));
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'node') {
      if (change.type === 'update' && isDown(change.old) === isDown(change.object)) return [];
      return keysFor('move', tx.find('move', { nodeId: change.object.id }));
    }
    if (change.kind !== 'move') return [];
    const move = change.object;
    if (change.type === 'update' && change.old.phase === move.phase) return [];
    const details = { move: move.id, volumes: move.volumes, err: move.error || undefined };
    if (change.type !== 'remove')
      this.#components.logger.info(details, `volume move: ${phaseName(move)}`);
    return keysFor('move', [move]);
  }

  isSuperseded({ id }: Key): boolean {
    return (
      this.#components.store.view((tx) => dutyOf(tx, tx.get('move', id))) !== this.#duties.get(id)
    );
  }

  async reconcile({ id }: Key, { signal }: Attempt): Promise<void> {
    const { store } = this.#components;
    const move = store.view((tx) => tx.get('move', id));
    const duty = store.view((tx) => dutyOf(tx, move));
    if (!move || !duty) return;
    this.#duties.set(id, duty);
    try {
      await this.#perform(move, duty, signal);
    } catch (error) {
      // A proposal may have ended the move. Its commit supersedes this attempt, which then did not fail.
      if (!signal.aborted) await store.update(() => undefined);
      throw error;
    } finally {
      this.#duties.delete(id);
    }
  }

  #perform(move: VolumeMove, duty: Duty, signal: AbortSignal): Promise<void> {
    if (duty === 'run') return new MoveRunner(this.#components, move, signal).run();
    if (duty === 'clean') return cleanUp(this.#components, move, signal);
    return this.#components.store.update((tx) => {
      const current = tx.get('move', move.id);
      if (!current || !isActive(current)) return;
      const nodeId = lostNode(tx, current);
      if (!nodeId) return;
      const error = `node ${nodeName(tx, nodeId)} is down`;
      abandonMove(tx, current, { phase: Phase.FAILED, error });
    });
  }
}

/** A target that is down is cleaned up when it returns. */
function dutyOf(tx: ReadTx, move: VolumeMove | undefined): Duty | undefined {
  if (!move) return undefined;
  if (isActive(move)) return lostNode(tx, move) ? 'fail' : 'run';
  const target = tx.get('node', move.toNodeId);
  return move.needsCleanup && (!target || !isDown(target)) ? 'clean' : undefined;
}

/** After the final pass the move no longer needs its source. */
function lostNode(tx: ReadTx, { phase, fromNodeId, toNodeId }: VolumeMove): string | undefined {
  const needed = phase === Phase.INSTALLING ? [toNodeId] : [toNodeId, fromNodeId];
  return needed.find((id) => isDown(tx.get('node', id)));
}
