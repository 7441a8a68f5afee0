// When to evaluate the alerts of volumes.

import { isStale } from '../../../../common/data/volume-stamp.ts';
import { type Key, keysFor } from '../../../controller/controller.ts';
import { volumeBackupProblems } from '../../../data/backups/problems.ts';
import { protectionsAffectedBy } from '../../../model/volumes/copies/snapshot-group.ts';
import { standbyOverdueAt } from '../../../model/volumes/copies/standby.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';
import { reportedGroup } from '../../findings/data/standby-findings.ts';
import { backupCheckAt, backupVolumesOf } from './backup-keys.ts';

/** Keeps the ID apart from a host of the same name. */
const PREFIX = 'volume/';

export function volumeSubjectId(volume: string): string {
  return `${PREFIX}${volume}`;
}

export function volumeOfSubject(id: string): string {
  return id.slice(PREFIX.length);
}

export function volumeKeysOf(change: StoreChange, tx: ReadTx): Key[] {
  const volumes =
    change.kind === 'protection'
      ? [change.object.id, ...reportedGroup(tx, change.object.id)]
      : protectionsAffectedBy(change, tx);
  return keysFor(
    'protection',
    [...volumes, ...setAsideBy(change), ...backupVolumesOf(change, tx)].map(volumeSubjectId),
  );
}

/** The next time at which a condition begins without a change in the store. */
export function volumeCheckAt(tx: ReadTx, volume: string, now: number): number {
  const times = reportedGroup(tx, volume).map((name) =>
    standbyOverdueAt(tx.get('protection', name)),
  );
  return Math.min(
    backupCheckAt(volumeBackupProblems(tx, volume), now),
    ...times.filter((time) => time > now),
  );
}

/** The volume whose kept or superseded copy has changed. It may have no policy. */
function setAsideBy(change: StoreChange): string[] {
  if (change.kind !== 'claim') return [];
  const stamps = [change.object.stamp, change.type === 'update' ? change.old.stamp : undefined];
  return stamps.flatMap(
    (stamp) => stamp?.kept?.volume ?? (stamp && isStale(stamp) ? change.object.volume : []),
  );
}
