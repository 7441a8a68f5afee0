// A request searches the target of the volume's policy, but the backups may predate that policy.

import type { Caller } from '../../../common/api/access/roles.ts';
import { type ErrorCode, SwarmError } from '../../../common/base/errors.ts';
import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import type { BackupTargetSpec } from '../../../proto/gen/swarm/backups.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';
import { maySeeBackup } from './access.ts';
import { type BackupContext, callTarget, targetNamed } from './targets/calls.ts';

export interface BackupSearch {
  /** Those that were searched. */
  readonly targets: readonly string[];
  /** Absent for any volume. */
  readonly volumes?: readonly string[];
  readonly stack?: string;
  readonly idPrefix?: string;
}

export class NoBackupError extends SwarmError {
  readonly search: BackupSearch;

  constructor(
    code: ErrorCode,
    message: string,
    { hint, ...search }: BackupSearch & { hint: string },
  ) {
    super(code, message, { hint });
    this.search = search;
  }
}

type Components = Pick<BackupContext, 'clock' | 'backupExecutor'> & {
  readonly store: { view<T>(read: (tx: ReadTx) => T): T };
};

/** Awaits `plan`, and adds to a `NoBackupError` which other targets have such backups. */
export async function withOtherTargets<T>(
  components: Components,
  caller: Caller | undefined,
  plan: Promise<T>,
): Promise<T> {
  try {
    return await plan;
  } catch (error) {
    if (!(error instanceof NoBackupError)) throw error;
    const { store } = components;
    const { code, message, hint, search } = error;
    const others = store
      .view((tx) => [...tx.all('backupTarget')].flatMap(({ spec }) => spec ?? []))
      .filter((spec) => !search.targets.includes(nameOf(spec)));
    const found = await Promise.all(
      others.map((spec) => searchTarget(components, caller, spec, search)),
    );
    const removed = store.view((tx) => removedTargets(tx, search));
    throw new SwarmError(code, message, { hint: [...found.flat(), ...removed, hint].join(' ') });
  }
}

async function searchTarget(
  components: Components,
  caller: Caller | undefined,
  spec: BackupTargetSpec,
  { volumes, stack, idPrefix = '' }: BackupSearch,
): Promise<string[]> {
  const name = nameOf(spec);
  const backups = await callTarget(
    components,
    spec,
    (executor, signal) => executor.list(spec, 'volumes', signal),
    BACKUP_RUN_LIMITS.search.max,
  ).catch(() => undefined);
  if (!backups) return [`Target ${name} could not be searched.`];
  const matches = (one: StoredBackup) =>
    one.id.startsWith(idPrefix) &&
    (!volumes || volumes.includes(one.volume)) &&
    (!stack || one.stack === stack);
  const newest = components.store.view((tx) =>
    backups.find((one) => matches(one) && (!caller || maySeeBackup(tx, caller, one))),
  );
  if (!newest) return [];
  const time = new Date(newest.takenAtMs).toISOString().replace(/\.\d+/, '');
  return [`Target ${name} has a backup of ${newest.volume} from ${time}: use --target ${name}.`];
}

function removedTargets(tx: ReadTx, { volumes = [] }: BackupSearch): string[] {
  const former = volumes.flatMap(
    (name) => tx.get('protection', name)?.backups?.former?.target ?? [],
  );
  return [...new Set(former)]
    .filter((name) => !targetNamed(tx, name))
    .map(
      (name) =>
        `Earlier backups went to target ${name}, which was removed: add it again, and use --target ${name}.`,
    );
}
