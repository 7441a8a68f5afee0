import {
  type BackupRun,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { type Attempt, type Controller, type Key, keysFor } from '../../controller/controller.ts';
import { byLastWrite } from '../../model/meta.ts';
import { isUnfinished } from '../../model/volumes/restores.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { runBackup } from './backup-runner.ts';
import { runsAffectedBy } from './queue.ts';
import { namesOf, unfinishedRuns } from './records.ts';
import { RUN_LEDGER, type RunComponents, RunSession } from './run-session.ts';
import { targetNamed } from './targets/calls.ts';

/** After a manager's reboot, a hook may find its database still starting. */
const NEW_LEADER_MS = 60_000;

/** Executes the stored backups and verifications, and logs the phases of all runs. */
export class BackupRunner implements Controller {
  readonly name = 'backup-runs';

  readonly backoff = { initialMs: 1_000, maxMs: 5_000 };
  readonly #components: RunComponents;
  /** The runs whose attempt began while they could go on. */
  readonly #viable = new Set<string>();
  readonly #electedAt: number;

  constructor(components: RunComponents) {
    this.#components = components;
    this.#electedAt = components.clock.monotonic();
  }

  initialKeys(tx: ReadTx): Key[] {
    return keysOfRuns(unfinishedRuns(tx));
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const runs = runsAffectedBy(change, tx);
    if (change.kind === 'backupRun' && runs.length > 0) this.#log(change.object);
    return keysOfRuns(runs);
  }

  isSuperseded({ id }: Key): boolean {
    return this.#viable.has(id) && !this.#components.store.view((tx) => isViable(tx, id));
  }

  async reconcile({ id }: Key, { signal }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const record = store.view((tx) => tx.get('backupRun', id));
    if (!record || !isUnfinished(record)) return;
    if (store.view((tx) => isViable(tx, id))) this.#viable.add(id);
    try {
      await runBackup(
        new RunSession(this.#components, { ledger: RUN_LEDGER, key: id, record, signal }),
        { isLeaderNew: clock.monotonic() - this.#electedAt < NEW_LEADER_MS },
      );
    } catch (error) {
      // A proposal may have ended the run. Its commit supersedes this attempt, which then did not fail.
      if (!signal.aborted) await store.update(() => undefined);
      throw error;
    } finally {
      this.#viable.delete(id);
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

/** When this turns false, the running call is aborted, and the next attempt records why. */
function isViable(tx: ReadTx, id: string): boolean {
  const run = tx.get('backupRun', id);
  return run !== undefined && isUnfinished(run) && targetNamed(tx, run.target) !== undefined;
}

function keysOfRuns(runs: BackupRun[]): Key[] {
  return keysFor('backupRun', runs.filter(({ type }) => type !== Type.RESTORE).sort(byLastWrite));
}
