// The wording of backups and runs, for the CLI and the dashboard.
import type { BackupKeptReason, BackupObject, BackupRunObject } from '../../api/data/backups.ts';
import { plural } from '../../base/text.ts';

const IDS_SHOWN = 3;

const WHY_KEPT: Readonly<Record<BackupKeptReason, string>> = {
  diverged: 'newer backups lack its writes',
  unknown: 'newer backups may lack its writes',
  emptied: 'the last before the volume was emptied',
};

export function noteOf({
  Complete,
  OtherCluster,
  EarlierVolume,
  Kept,
  KeptUntil,
  Node,
  Trigger,
}: BackupObject): string {
  return [
    Trigger === 'manual' && 'manual',
    KeptUntil && `kept until at least ${KeptUntil.slice(0, 10)}`,
    Node && `on ${Node}`,
    !Complete && 'incomplete snapshot',
    OtherCluster && 'from another cluster',
    EarlierVolume && 'of an earlier volume',
    Kept && `kept: ${WHY_KEPT[Kept]}`,
  ]
    .filter(Boolean)
    .join(', ');
}

/** As short as restic prints it. */
export function shortBackupId(id = ''): string {
  return id.slice(0, 8);
}

export function volumeNames({ Volumes }: BackupRunObject): string[] {
  return [...new Set(Volumes.map(({ Name }) => Name).filter(Boolean))];
}

export function runTitle(run: BackupRunObject): string {
  if (run.Type === 'verify') return `verification of ${run.Target}`;
  if (run.Type === 'removal')
    return `removal of ${plural(run.Volumes.length, 'backup')} from ${run.Target}`;
  if (run.Type === 'cluster-backup') return "backup of the cluster's state";
  return `${run.Type} of ${volumeNames(run).join(', ')}`;
}

/** For a list of runs; empty if the run expired nothing. */
export function expirySummary({ Expired = [], MoreExpired = 0 }: BackupRunObject): string {
  const ids = Expired.slice(0, IDS_SHOWN).map(({ ID }) => shortBackupId(ID));
  const more = Expired.length + MoreExpired - ids.length;
  return ids.length > 0 ? `expired ${ids.join(', ')}${more > 0 ? ` and ${more} more` : ''}` : '';
}
