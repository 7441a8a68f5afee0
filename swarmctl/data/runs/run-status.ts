import type { BackupRunObject, BackupRunType } from '../../../common/api/data/backups.ts';
import { runTitle, shortBackupId, volumeNames } from '../../../common/data/backups/text.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { transferProgress } from '../../output/move-progress.ts';

const TRANSFERS: Readonly<Record<BackupRunType, string>> = {
  backup: 'uploading',
  'cluster-backup': 'uploading',
  restore: 'downloading',
  verify: 'checking',
  removal: 'removing',
};

export function backupSubject(volume: string): string {
  return volume || "the cluster's state";
}

/** What a run is doing, in one line. */
export function runStatus(run: BackupRunObject, isTerminal: boolean): string {
  const reason = run.Error ? `: ${run.Error.split('\n')[0]}` : '';
  return `${activity(run, isTerminal)}${reason}`;
}

export function runProgress(run: BackupRunObject, isTerminal: boolean): string[] {
  const status = `${runTitle(run)}: ${runStatus(run, isTerminal)}`;
  // A run that is installing cannot be cancelled.
  if (!run.BatchID || !run.Error || run.Phase === 'installing') return [status];
  return [
    status,
    `retrying, while the stack's other volumes wait; to give up: swarmctl backup cancel ${run.ID}`,
  ];
}

/** The state of a stack's data after its restores have ended; empty if all completed. */
export function batchFailure(ended: readonly BackupRunObject[]): string[] {
  const batch = ended.filter(({ BatchID }) => BatchID && BatchID === ended[0]?.BatchID);
  const left = batch.filter(({ Phase }) => Phase !== 'completed');
  if (left.length === 0) return [];
  if (left.length === batch.length)
    return [`Not restored, and unchanged: ${[...new Set(left.flatMap(volumeNames))].join(', ')}.`];
  const commands = left.flatMap(({ Volumes, Target }) =>
    Volumes.map(
      ({ Name, BackupID }) =>
        `  swarmctl backup restore ${Name} --alone --target ${Target} --backup ${shortBackupId(BackupID)}`,
    ),
  );
  return [
    'The stack is only partly restored, so its volumes may not match. To restore the rest:',
    ...commands,
  ];
}

/** The result of a completed run. */
export function runOutcome(run: BackupRunObject): string[] {
  const { Type, Target, Volumes, Node, BackupID, StateBackups = [] } = run;
  const stored = (what: string, id?: string, target = Target) =>
    `Backed up ${what} to ${target} as ${shortBackupId(id)}.`;
  if (Type === 'verify') return [`Found no errors in ${Target}.`];
  if (Type === 'cluster-backup') return [stored("the cluster's state", BackupID)];
  if (Type === 'removal')
    return Volumes.map(
      ({ Name, BackupID }) =>
        `Removed backup ${shortBackupId(BackupID)} of ${backupSubject(Name)} from ${Target}.`,
    );
  if (Type === 'backup')
    return [
      ...Volumes.map((one) =>
        stored(one.Node ? `${one.Name} on ${one.Node}` : one.Name, one.BackupID),
      ),
      ...StateBackups.filter((one) => one.BackupID).map((one) =>
        stored("the cluster's changed state", one.BackupID, one.Target),
      ),
    ];
  return Volumes.flatMap(({ Name, BackupID, KeptAs }) => [
    `Restored ${Name} on ${Node?.Name} from backup ${shortBackupId(BackupID)}.`,
    ...(KeptAs
      ? [
          `The replaced data is kept there as volume ${KeptAs}.`,
          `To list or remove such copies: swarmctl volume kept ${Name}`,
        ]
      : []),
  ]);
}

export function expiryLines({ Expired = [], MoreExpired }: BackupRunObject): string[] {
  const lines = Expired.map(
    ({ ID, Volume, Target, CreatedAt }) =>
      `Expired backup ${shortBackupId(ID)} of ${backupSubject(Volume)} on ${Target}, taken at ${CreatedAt.replace(/\.\d+/, '')}.`,
  );
  return MoreExpired ? [...lines, `Expired ${MoreExpired} more.`] : lines;
}

function activity(
  { Type, Phase, Bytes, TotalBytes, StateBackups, AwaitsBatch }: BackupRunObject,
  isTerminal: boolean,
): string {
  if (AwaitsBatch)
    return `${Phase === 'installing' ? 'installed' : 'downloaded'}, waiting for the stack's other volumes`;
  const counted = isTerminal && Bytes > 0 ? ` ${humanSize(Bytes)}` : '';
  const amount = TotalBytes > 0 ? ` ${transferProgress(Bytes, TotalBytes, isTerminal)}` : counted;
  switch (Phase) {
    case 'snapshotting':
      return `taking a snapshot${amount}`;
    case 'transferring':
      if (StateBackups) return "backing up the cluster's changed state";
      return `${TRANSFERS[Type]}${amount}`;
    case 'stopping':
      return 'stopping tasks';
    case 'pruning':
      return 'removing expired backups';
    default:
      return Phase;
  }
}
