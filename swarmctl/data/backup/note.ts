import type { BackupKeptReason, BackupObject } from '../../../common/docker/api-backups.ts';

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
  Node,
}: BackupObject): string {
  return [
    Node && `on ${Node}`,
    !Complete && 'incomplete snapshot',
    OtherCluster && 'from another cluster',
    EarlierVolume && 'of an earlier volume',
    Kept && `kept: ${WHY_KEPT[Kept]}`,
  ]
    .filter(Boolean)
    .join(', ');
}
