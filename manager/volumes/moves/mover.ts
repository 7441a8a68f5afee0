import { sleep } from '../../../common/async/clock.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import type { Startable } from '../../../common/async/startable.ts';
import { errorMessage } from '../../../common/errors.ts';
import { VOLUME_MOVE_LIMITS } from '../../../common/limits/volume-move.ts';
import { VolumeMove_Phase as Phase, type VolumeMove } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/node-name.ts';
import { isDown } from '../../model/nodes.ts';
import { isActive, phaseName } from '../../model/volumes/moves.ts';
import { StoreLoop } from '../../store/store-loop.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { cleanUp } from './cleanup.ts';
import { MoveRunner, type MoveRunnerComponents } from './runner.ts';
import { abandonMove } from './steps.ts';

export type VolumeMoverComponents = Omit<MoveRunnerComponents, 'checking' | 'copying'>;

const RETRY_MS = 1_000;

type Duty = 'run' | 'fail' | 'clean';

interface Job {
  readonly duty: Duty;
  readonly abort: AbortController;
  readonly done: Promise<void>;
}

/** The leader's loop over moves: it keeps one job running for each move that needs one. */
export class VolumeMover implements Startable {
  readonly #components: MoveRunnerComponents;
  readonly #loop: StoreLoop;
  readonly #jobs = new Map<string, Job>();

  constructor(components: VolumeMoverComponents) {
    const { max } = VOLUME_MOVE_LIMITS.copying;
    this.#components = { ...components, checking: new Semaphore(max), copying: new Semaphore(max) };
    this.#loop = new StoreLoop(components, {
      act: () => this.#reconcile(),
      concerns: ({ changes }) => changes.filter((change) => this.#note(change)).length > 0,
      retryMs: RETRY_MS,
      onFailure: (error) => this.#warn(error),
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  async stop(): Promise<void> {
    await this.#loop.stop();
    await Promise.all([...this.#jobs.values()].map(cancel));
  }

  #note(change: StoreChange): boolean {
    const { store, logger } = this.#components;
    if (change.kind === 'node') {
      if (change.type === 'update' && isDown(change.old) === isDown(change.object)) return false;
      return store.view((tx) => tx.find('move', { nodeId: change.object.id }).length > 0);
    }
    if (change.kind !== 'move' || change.type === 'remove') return false;
    const move = change.object;
    if (change.type === 'update' && change.old.phase === move.phase) return false;
    const details = { move: move.id, volumes: move.volumes, err: move.error || undefined };
    logger.info(details, `volume move: ${phaseName(move)}`);
    return true;
  }

  async #reconcile(): Promise<void> {
    const { store } = this.#components;
    const dutyNow = (id: string) => store.view((tx) => dutyOf(tx, tx.get('move', id)));
    for (const [id, job] of [...this.#jobs]) if (dutyNow(id) !== job.duty) await cancel(job);
    for (const move of store.view((tx) => [...tx.all('move')])) {
      const duty = dutyNow(move.id);
      if (duty && !this.#jobs.has(move.id)) this.#begin(move, duty);
    }
  }

  #begin(move: VolumeMove, duty: Duty): void {
    const abort = new AbortController();
    const { signal } = abort;
    let hasFailed = false;
    const done = this.#perform(move, duty, signal)
      .catch(async (error) => {
        // Lets the commit that ended the move, or the loss of leadership, cancel this job first.
        await sleep(this.#components.clock, RETRY_MS, signal).catch(() => undefined);
        hasFailed = !signal.aborted;
        if (hasFailed) this.#warn(error);
      })
      .finally(() => {
        // In this order, or the loop would find the job still running and not retry it.
        this.#jobs.delete(move.id);
        if (hasFailed) this.#loop.fire();
      });
    this.#jobs.set(move.id, { duty, abort, done });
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

  #warn(error: unknown): void {
    this.#components.logger.warn(
      { err: errorMessage(error) },
      'failed to advance a volume move, retrying',
    );
  }
}

function cancel({ abort, done }: Job): Promise<void> {
  abort.abort(new Error('the job was cancelled'));
  return done;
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
