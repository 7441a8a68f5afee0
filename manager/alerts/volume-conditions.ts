// The alerts of volumes.

import { PAUSE_EXCEEDED } from '../../common/backups/snapshot.ts';
import type { FindingKind } from '../../common/findings.ts';
import { isStale } from '../../common/volume-stamp.ts';
import { type Key, keysFor } from '../controller/controller.ts';
import { volumeBackupProblems } from '../data/backups/problems.ts';
import { copyProblems } from '../findings/copy-findings.ts';
import { reportedGroup, standbyProblems } from '../findings/standby-findings.ts';
import { protectionsAffectedBy } from '../model/volumes/snapshot-group.ts';
import { standbyOverdueAt } from '../model/volumes/standby.ts';
import type { ReadTx, StoreChange } from '../store/types.ts';
import { backupCheckAt, backupConditions, backupVolumesOf } from './backup-conditions.ts';
import { after, type Found } from './condition.ts';

/** Keeps the ID apart from a host of the same name. */
const PREFIX = 'volume/';
/** Outlasts a few retries, and a daemon's restart. */
const STANDBY_MS = 30_000;

const STANDBY_ALERTS: Partial<Record<FindingKind, Pick<Found, 'kind' | 'causes'>>> = {
  'standby-overdue': { kind: 'standby-overdue', causes: after(STANDBY_MS) },
  'standby-failed': { kind: 'standby-failed', causes: after(STANDBY_MS) },
  'standby-no-node': { kind: 'standby-failed', causes: after(STANDBY_MS) },
  'standby-promotable': { kind: 'standby-promotable', causes: after(STANDBY_MS) },
  'volume-emptied': { kind: 'volume-emptied', causes: after(0) },
  'volume-diverged': { kind: 'volume-diverged', causes: after(STANDBY_MS) },
};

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

export function volumeConditions(tx: ReadTx, volume: string, now: number): Found[] {
  const problems = [...standbyProblems({ tx, now }, volume), ...copyProblems(tx, volume)];
  const byKind = new Map(problems.map((problem) => [problem.kind, problem]));
  const ofStandby = [...byKind.values()].flatMap(({ kind, summary, advice }) => {
    const alert = STANDBY_ALERTS[kind];
    if (!alert) return [];
    // An exceeded pause limit has stalled the writers, even if a retry succeeds.
    const causes = summary.includes(PAUSE_EXCEEDED) ? after(0) : alert.causes;
    return { ...alert, causes, summary, ...(advice && { advice }) };
  });
  return [...ofStandby, ...backupConditions(volumeBackupProblems(tx, volume), now)];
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
