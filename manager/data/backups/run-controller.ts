import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../../controller/controller.ts';
import { isDown } from '../../model/nodes.ts';
import { isUnfinished } from '../../model/volumes/restores.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { cleanUpRestore, runRestore } from '../operations/sources/restore/runner.ts';
import { runBackup } from './backup-runner.ts';
import { usesRepository } from './queue.ts';
import { byVersion, namesOf, pendingRuns, unfinishedRuns } from './records.ts';
import { type RunComponents, RunSession } from './run-session.ts';
import { targetNamed } from './targets/calls.ts';

const RETRY: BackoffPolicy = { initialMs: 5_000, maxMs: 60_000 };
/** A restore that waits for a node also depends on services and on reservations. */
const PLACEMENT_CHECK_MS = 15_000;

/** Executes the stored runs, and cleans up after restores. */
export class BackupRunner implements Controller {
  readonly name = 'backup-runs';
  /** Short, because a service may be stopped for a restore. */
  readonly backoff = { initialMs: 1_000, maxMs: 5_000 };
  readonly #components: RunComponents;
  /** The runs whose attempt began while they could go on. */
  readonly #viable = new Set<string>();
  /** Monotonic times, by run. */
  readonly #retryAt = new Map<string, number>();

  constructor(components: RunComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysByPriority(pendingRuns(tx));
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    if (change.kind === 'backupTarget') return change.type === 'remove' ? this.initialKeys(tx) : [];
    if (change.kind === 'node')
      return keysByPriority(pendingRuns(tx).filter(({ type }) => type === Type.RESTORE));
    if (change.kind !== 'backupRun' || change.type === 'remove') return [];
    const run = change.object;
    if (change.type === 'update' && change.old.phase === run.phase) return [];
    this.#log(run);
    const mayUnblock =
      change.type === 'update' && (!usesRepository(run) || run.phase === Phase.PRUNING);
    const queued = mayUnblock
      ? unfinishedRuns(tx).filter(({ phase }) => phase === Phase.QUEUED)
      : [];
    return keysByPriority([run, ...queued]);
  }

  isSuperseded({ id }: Key): boolean {
    return this.#viable.has(id) && !this.#components.store.view((tx) => isViable(tx, id));
  }

  async reconcile({ id }: Key, { signal, wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const run = store.view((tx) => tx.get('backupRun', id));
    const waitMs = (this.#retryAt.get(id) ?? 0) - clock.monotonic();
    if (run && isUnfinished(run) && waitMs > 0) return wakeIn(waitMs);
    this.#retryAt.delete(id);
    if (!run) return;
    if (!isUnfinished(run)) return cleanUpRestore(this.#components, run, signal);
    const after = await this.#execute(run, signal);
    if (after.failures > run.failures) {
      const delayMs = backoffMs(RETRY, after.failures);
      this.#retryAt.set(id, clock.monotonic() + delayMs);
      wakeIn(delayMs);
    } else if (isUnfinished(after) && after.error) wakeIn(PLACEMENT_CHECK_MS);
  }

  async #execute(run: BackupRun, signal: AbortSignal): Promise<BackupRun> {
    const { store } = this.#components;
    const session = new RunSession(this.#components, run, signal);
    if (store.view((tx) => isViable(tx, run.id))) this.#viable.add(run.id);
    try {
      await (run.type === Type.RESTORE ? runRestore(session) : runBackup(session));
      return session.run;
    } catch (error) {
      // A proposal may have ended the run. Its commit supersedes this attempt, which then did not fail.
      if (!signal.aborted) await store.update(() => undefined);
      throw error;
    } finally {
      this.#viable.delete(run.id);
    }
  }

  #log(run: BackupRun): void {
    const { id, type, phase, target, error } = run;
    const details = { run: id, target, volumes: namesOf(run), err: error || undefined };
    const level = error ? 'warn' : isUnfinished(run) ? 'debug' : 'info';
    this.#components.logger[level](
      details,
      `${Type[type].replace('_', ' ')} run: ${Phase[phase]}`.toLowerCase(),
    );
  }
}

/** Restores first, since services wait for them. */
function keysByPriority(runs: BackupRun[]): Key[] {
  const rank = ({ type }: BackupRun) => Number(type !== Type.RESTORE);
  return keysFor(
    'backupRun',
    runs.sort((a, b) => rank(a) - rank(b) || byVersion(a, b)),
  );
}

/** When this turns false, the running call is aborted, and the next attempt records why. */
function isViable(tx: ReadTx, id: string): boolean {
  const run = tx.get('backupRun', id);
  if (!run || !isUnfinished(run) || !targetNamed(tx, run.target)) return false;
  return run.type !== Type.RESTORE || !run.nodeId || !isDown(tx.get('node', run.nodeId));
}
