// When to evaluate the alerts of backups. Their subject is a volume, or a target.

import { ALERT_LIMITS } from '../../../../common/limits/alerts.ts';
import { withoutHiddenValues } from '../../../../common/workloads/hidden-values.ts';
import { type Key, keysFor } from '../../../controller/controller.ts';
import {
  type BackupProblem,
  holdsAt,
  targetBackupProblems,
} from '../../../data/backups/problems.ts';
import { namesOf } from '../../../data/backups/records.ts';
import type { ReadTx, StoreChange } from '../../../store/types.ts';

export function currentBackupProblems(
  problems: readonly BackupProblem[],
  now: number,
): BackupProblem[] {
  // Of two with one kind, the later is that of the policy.
  return problems
    .filter((problem) => holdsAt(problem, now))
    .map((problem) => ({ ...problem, summary: withoutTail(problem.summary) }))
    .reverse();
}

/** The next time at which a problem begins or ends without a change in the store. */
export function backupCheckAt(problems: readonly BackupProblem[], now: number): number {
  const times = problems.flatMap(({ from = 0, until = 0 }) => [from, until]);
  return Math.min(...times.filter((time) => time > now));
}

export function targetCheckAt(tx: ReadTx, id: string, now: number): number {
  const target = tx.get('backupTarget', id);
  return target ? backupCheckAt(targetBackupProblems(tx, target), now) : Infinity;
}

export function targetKeysOf({ kind, object }: StoreChange, tx: ReadTx): Key[] {
  if (kind === 'backupTarget') return keysFor(kind, [object]);
  const isOfTarget = kind === 'backupRun' && object.volumes.length === 0;
  return isOfTarget
    ? keysFor('backupTarget', tx.find('backupTarget', { name: object.target }))
    : [];
}

export function backupVolumesOf({ type, kind, object }: StoreChange, tx: ReadTx): string[] {
  if (kind === 'backupRun') return namesOf(object);
  return kind === 'backupTarget' && type !== 'update'
    ? Array.from(tx.all('protection'), ({ id }) => id)
    : [];
}

/** An alert omits the middle of a long summary, which here is the cause: restic's output follows it. */
function withoutTail(summary: string): string {
  const { max } = ALERT_LIMITS.summary;
  const text = withoutHiddenValues(summary);
  return text.length > max ? `${text.slice(0, max - 1).replace(/\p{Surrogate}$/u, '')}…` : text;
}
