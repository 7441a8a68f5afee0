// Backups, restores and verifications that failed or are late. Findings and alerts both report these.

import type { AlertKind } from '../../../common/api/health/alerts.ts';
import type { Finding, FindingKind } from '../../../common/api/health/findings.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import {
  type BackupRun,
  type BackupTarget,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { byLastWrite } from '../../model/meta.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { membersOf } from '../../model/volumes/copies/snapshot-group.ts';
import {
  cancelCommand,
  isUnfinished,
  mayBeHalfInstalled,
  restoreOf,
} from '../../model/volumes/restores.ts';
import type { ReadTx } from '../../store/types.ts';
import { isBackup, namesOf } from './records.ts';
import { nextInstant, QUEUE_FULL } from './schedules/schedule.ts';
import { type Series, seriesAt, seriesOfGroup } from './schedules/series.ts';
import { targetNamed } from './targets/calls.ts';
import { isForTarget } from './targets/spec.ts';

export interface BackupProblem extends Omit<Finding, 'object' | 'kind'> {
  readonly kind: Extract<FindingKind & AlertKind, `backup-${string}` | 'restore-failed'>;
  /** It holds from this time on, which may be ahead. */
  readonly from?: number;
  readonly until?: number;
}

/** Outlasts a reboot or a short move. */
const MISSED_AFTER_MS = BACKUP_RUN_LIMITS.outage.max * 1_000;
/** Many backups are due at the same time of night. */
const QUEUED_TOO_LONG_MS = 3 * 3_600_000;
/** No schedule repeats a user's run, so nothing else would end its problem. */
const FAILURE_SHOWN_MS = 24 * 3_600_000;

export function holdsAt({ from = 0, until = Infinity }: BackupProblem, now: number): boolean {
  return from <= now && now < until;
}

/** A group's problems are reported once, for its first volume. */
export function volumeBackupProblems(tx: ReadTx, volume: string): BackupProblem[] {
  const runs = tx.find('backupRun', { volume }).toSorted(byCreation);
  const series = seriesAt(tx, { kind: 'protection', id: volume });
  const restore = runs.findLast(({ type }) => type === Type.RESTORE);
  const ofRuns = [restore, lastUnplannedBackup(runs, series)].flatMap((run) =>
    run?.volumes[0]?.name === volume ? failedRun(run) : [],
  );
  if (!series) return ofRuns;
  const group = membersOf(tx, volume);
  const subject = `volume ${group.join(', ')}`;
  const members = seriesOfGroup(tx, series.policy.target, group);
  const first = members.find(({ policy }) => policy.schedule === series.policy.schedule);
  if (first?.volume !== volume) return ofRuns;
  // A restore explains why a backup is late, but ends no failure.
  const isRestoring = group.some((name) => restoreOf(tx, name));
  const ofSeries = seriesProblems(tx, series, subject, runs);
  return [...ofRuns, ...ofSeries.filter(({ kind }) => !isRestoring || kind !== 'backup-missed')];
}

/** Of its verification, and of the cluster's state. */
export function targetBackupProblems(
  tx: ReadTx,
  { id, spec, failedVerification }: BackupTarget,
): BackupProblem[] {
  const series = seriesAt(tx, { kind: 'backupTarget', id });
  const runs = [...tx.all('backupRun')]
    .filter(({ type, target }) => type === Type.CLUSTER_BACKUP && target === nameOf(spec))
    .sort(byCreation);
  const unplanned = lastUnplannedBackup(runs, series);
  return [
    series ? seriesProblems(tx, series, "the cluster's state", runs) : [],
    unplanned ? failedRun(unplanned) : [],
    failedVerification ? failedVerify(failedVerification) : [],
  ].flat();
}

function seriesProblems(
  tx: ReadTx,
  series: Series,
  subject: string,
  runs: readonly BackupRun[],
): BackupProblem[] {
  const { target, keep } = series.policy;
  const { error, failedAt, retryAt, pruneError } = series.status;
  if (!targetNamed(tx, target)) {
    const advice = 'Add it with "swarmctl backup target add", or change the policy.';
    return [
      problem(
        'backup-target-missing',
        `${subject} is not backed up`,
        `target ${target} does not exist`,
        advice,
      ),
    ];
  }
  const what = `the backup of ${subject} to ${target}`;
  const details = [lastGoodBackup(series)];
  const found = missed(series, what, runs);
  if (error) {
    const advice = retryAt
      ? 'Fix the cause. The backup is retried.'
      : runAgain(series.volume, target);
    found.push({
      ...problem('backup-failed', `${what} failed`, error, advice),
      since: failedAt?.toISOString(),
    });
  }
  if (pruneError && keep) {
    const summary = `the cleanup of old backups of ${subject} on ${target} failed`;
    found.push(
      problem(
        'backup-prune-failed',
        summary,
        pruneError,
        'Fix the cause. The next backup repeats it.',
      ),
    );
  }
  return found.map((one) => ({ ...one, details }));
}

function lastGoodBackup({ status: { lastSuccessAt, former } }: Series): string {
  if (lastSuccessAt) return `the last good backup is from ${lastSuccessAt.toISOString()}`;
  return former?.lastSuccessAt
    ? `the last good backup is from ${former.lastSuccessAt.toISOString()}, on the former target ${former.target}`
    : 'no backup has succeeded yet';
}

function missed(series: Series, what: string, runs: readonly BackupRun[]): BackupProblem[] {
  const { obstacle, error, failedAt } = series.status;
  const queued = runs.find(
    (run) =>
      run.isScheduled && run.phase === Phase.QUEUED && isForTarget(series.policy, run.target),
  );
  if (!queued && !obstacle) return [];
  // An interrupted backup has no error, and is still due.
  const interruptedAt = error ? undefined : failedAt;
  const dueAt = (queued?.meta?.createdAt ?? interruptedAt)?.getTime() ?? nextInstant(series);
  if (dueAt === Infinity) return [];
  const cause = queued ? QUEUE_FULL : obstacle;
  const from = dueAt + (cause === QUEUE_FULL ? QUEUED_TOO_LONG_MS : MISSED_AFTER_MS);
  const advice = 'It starts as soon as it can. "swarmctl backup runs" lists the runs.';
  return [
    {
      ...problem('backup-missed', `${what} is overdue`, cause, advice),
      since: new Date(dueAt).toISOString(),
      from,
    },
  ];
}

/** The last finished backup, if no series has recorded its outcome. */
function lastUnplannedBackup(
  runs: readonly BackupRun[],
  series: Series | undefined,
): BackupRun | undefined {
  const last = runs.findLast(
    (run) => isBackup(run) && [Phase.COMPLETED, Phase.FAILED].includes(run.phase),
  );
  return last && !last.isScheduled && !isForTarget(series?.policy, last.target) ? last : undefined;
}

function failedRun(run: BackupRun): BackupProblem[] {
  const { error, target, finishedAt } = run;
  if (!error) return [];
  const names = namesOf(run);
  const subject = names.length > 0 ? `volume ${names.join(', ')}` : "the cluster's state";
  const restore = `the restore of ${subject} from ${target}`;
  if (isUnfinished(run)) {
    const cancel = mayBeHalfInstalled(run) ? '' : ` To give up: "${cancelCommand(run)}".`;
    return [
      {
        ...problem('restore-failed', `${restore} cannot proceed`, error, `It is retried.${cancel}`),
        severity: 'error',
      },
    ];
  }
  const found = isBackup(run)
    ? problem(
        'backup-failed',
        `the backup of ${subject} to ${target} failed`,
        error,
        runAgain(names[0], target),
      )
    : problem(
        'restore-failed',
        `${restore} failed`,
        error,
        'Fix the cause, and start the restore again.',
      );
  return [
    {
      ...found,
      since: finishedAt?.toISOString(),
      until: (finishedAt?.getTime() ?? 0) + FAILURE_SHOWN_MS,
    },
  ];
}

function failedVerify({ target, error, readsData, finishedAt }: BackupRun): BackupProblem {
  const args = readsData ? `--read-data ${target}` : target;
  const advice = `Fix the cause, and run "swarmctl backup verify ${args}".`;
  const found = problem(
    'backup-verify-failed',
    `the verification of target ${target} failed`,
    error,
    advice,
  );
  return { ...found, severity: 'error', since: finishedAt?.toISOString() };
}

function runAgain(volume: string | undefined, target: string): string {
  const args = `--target ${target} ${volume || '--cluster'}`;
  return `Fix the cause, and run "swarmctl backup run ${args}".`;
}

/** The lines of `error` after the first are its own remedy. */
function problem(
  kind: BackupProblem['kind'],
  summary: string,
  error: string,
  advice: string,
): BackupProblem {
  const [cause, ...remedy] = error.split('\n');
  return {
    kind,
    severity: 'warning',
    summary: `${summary}: ${cause}`,
    details: [],
    advice: [...remedy, advice].join(' '),
  };
}

/** A cleanup changes the version of an old run. */
function byCreation(a: BackupRun, b: BackupRun): number {
  return (
    (a.meta?.createdAt?.getTime() ?? 0) - (b.meta?.createdAt?.getTime() ?? 0) || byLastWrite(a, b)
  );
}
