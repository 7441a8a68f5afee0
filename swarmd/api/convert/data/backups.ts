import type { Caller } from '../../../../common/api/access/roles.ts';
import type {
  BackupKeptReason,
  BackupObject,
  BackupRunObject,
  BackupRunPhase,
  BackupRunType,
  BackupTargetObject,
  VolumeSlot,
} from '../../../../common/api/data/backups.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { formatClusterPolicy } from '../../../../common/data/backups/cluster-policy.ts';
import { completeGroupOf } from '../../../../common/data/backups/groups.ts';
import { graceEndOf, hasPeriodRule } from '../../../../common/data/backups/retention.ts';
import type { StoredBackup } from '../../../../common/data/backups/stored-backup.ts';
import {
  homeCopies,
  isCompletedOwner,
  isForTarget,
  maySeeExpired,
  nodeName,
  ownerName,
  type ReadTx,
  seriesOfGroup,
  usesOf,
} from '../../../../manager/index.ts';
import {
  type BackupRun,
  type BackupTarget,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../../proto/gen/swarm/backups.ts';
import { KeptCopy_Reason as Reason } from '../../../../proto/gen/swarm/volumes.ts';
import { rfc3339 } from '../../http/time.ts';

export function runTypeName(type: Type): BackupRunType {
  return Type[type].toLowerCase().replace('_', '-') as BackupRunType;
}

export function runPhaseName(phase: Phase): BackupRunPhase {
  return Phase[phase].toLowerCase() as BackupRunPhase;
}

export function backupTargetToApi(target: BackupTarget): BackupTargetObject {
  const { id, meta, spec, clusterBackups } = target;
  return {
    ID: id,
    Name: spec?.annotations?.name ?? '',
    CreatedAt: rfc3339(meta?.createdAt),
    Address: spec?.address ?? '',
    Cluster: formatClusterPolicy(spec?.cluster),
    LastClusterBackupAt: clusterBackups?.lastSuccessAt?.toISOString(),
    Error: clusterBackups?.error || undefined,
  };
}

/** `all` is the repository's whole list, which tells whether a snapshot is complete. */
export function backupConverter(
  all: readonly StoredBackup[],
  target: string,
  clusterId: string,
): (backup: StoredBackup) => BackupObject {
  const bySnapshot = groupBy(all, ({ snapshotId }) => snapshotId);
  return (backup) => ({
    ID: backup.id,
    Target: target,
    Volume: backup.volume,
    Stack: backup.stack,
    ClusterID: backup.clusterId,
    OtherCluster: backup.clusterId !== clusterId,
    SnapshotID: backup.snapshotId,
    Group: backup.group,
    Complete: completeGroupOf(bySnapshot.get(backup.snapshotId) ?? [], backup) !== undefined,
    CreatedAt: new Date(backup.takenAtMs).toISOString(),
    Size: backup.bytes,
    DataID: backup.version?.dataId ?? '',
    Node: (backup.volume && backup.series) || undefined,
    Trigger: backup.trigger,
  });
}

/** Adds what the volume's records say about a backup. */
export function withRecords(tx: ReadTx, backup: BackupObject, now: number): BackupObject {
  const { ID, Target, Volume, DataID, OtherCluster } = backup;
  const status = tx.get('protection', Volume)?.backups;
  const kept = status?.kept.find(({ backupId }) => backupId === ID && isForTarget(status, Target));
  const copies = backup.Node ? tx.find('claim', { volume: Volume }) : homeCopies(tx, Volume);
  const current = copies.flatMap(({ stamp }) => stamp?.id ?? []);
  return {
    ...backup,
    Kept: kept && (Reason[kept.reason].toLowerCase() as BackupKeptReason),
    KeptUntil: kept ? undefined : keptUntil(tx, backup, now),
    EarlierVolume:
      DataID !== '' && !OtherCluster && current.length > 0 && !current.includes(DataID),
  };
}

function keptUntil(tx: ReadTx, backup: BackupObject, now: number): string | undefined {
  const { Trigger, Complete, OtherCluster, CreatedAt, Target, Group } = backup;
  const until = graceEndOf(Date.parse(CreatedAt));
  if (Trigger !== 'manual' || !Complete || OtherCluster || until <= now) return undefined;
  const applies = seriesOfGroup(tx, Target, Group).some(
    ({ policy }) => policy.keep && hasPeriodRule(policy.keep),
  );
  return applies ? new Date(until).toISOString() : undefined;
}

/** `caller` is undefined for an admin. */
export function backupRunToApi(tx: ReadTx, stored: BackupRun, caller?: Caller): BackupRunObject {
  // Clients print the names of a restore's kept copies when it ends, so those must be final by then.
  const isComparing = stored.volumes.some((volume) => volume.isComparing);
  const run = isComparing ? { ...stored, phase: Phase.INSTALLING, finishedAt: undefined } : stored;
  const restored = run.type === Type.RESTORE ? run.volumes.map(({ name }) => name) : [];
  const removed = run.named.map(({ id, volume }) => ({
    name: volume,
    backupId: id,
    keptAs: '',
    nodeId: undefined,
  }));
  return {
    ID: run.id,
    CreatedAt: rfc3339(run.meta?.createdAt),
    FinishedAt: run.finishedAt?.toISOString(),
    Type: runTypeName(run.type),
    Phase: runPhaseName(run.phase),
    Target: run.target,
    Volumes: [...run.volumes, ...removed].map(({ name, backupId, keptAs, nodeId }) => ({
      Name: name,
      BackupID: backupId || undefined,
      KeptAs: (run.phase === Phase.COMPLETED && keptAs) || undefined,
      Node: nodeId && nodeName(tx, nodeId),
    })),
    Node: run.nodeId ? { ID: run.nodeId, Name: nodeName(tx, run.nodeId) } : undefined,
    Stack: run.stack,
    Slots: slotsUsing(tx, restored, run.nodeId),
    BatchID: run.batchId,
    AwaitsBatch: run.finishedAt ? undefined : run.isAtBarrier,
    Scheduled: run.isScheduled,
    Bytes: run.bytes,
    TotalBytes: run.totalBytes,
    BackupID: run.clusterBackupId || undefined,
    Error: run.error || undefined,
    Warnings: run.warnings,
    ...withStateBackups(tx, run),
    ...expiredBy(tx, run, caller),
  };
}

/** Includes the backups of the state that the run caused, to which it may have left its pruning. */
function expiredBy(
  tx: ReadTx,
  run: BackupRun,
  caller: Caller | undefined,
): Partial<BackupRunObject> {
  const states = run.stateRunIds.flatMap((id) => tx.get('backupRun', id) ?? []);
  const runs = [run, ...states.filter(({ isExtra }) => isExtra)];
  const all = runs.flatMap(({ expired, target }) => expired.map((one) => ({ ...one, target })));
  const visible = all.filter((one) => !caller || maySeeExpired(caller, one));
  if (visible.length === 0) return {};
  const more = runs.reduce((sum, { moreExpired = 0 }) => sum + moreExpired, 0);
  return {
    Expired: visible.map(({ id, target, volume, takenAt }) => ({
      ID: id,
      Target: target,
      Volume: volume,
      CreatedAt: rfc3339(takenAt),
    })),
    MoreExpired: (visible.length === all.length && more) || undefined,
  };
}

/** The stored run has ended, which frees its target. For a client, it lasts until the state is stored. */
function withStateBackups(tx: ReadTx, run: BackupRun): Partial<BackupRunObject> {
  const states = run.stateRunIds.flatMap((id) => tx.get('backupRun', id) ?? []);
  if (run.phase !== Phase.COMPLETED || states.length === 0) return {};
  const StateBackups = states
    .filter(({ isExtra }) => isExtra)
    .map(({ target, clusterBackupId }) => ({
      Target: target,
      BackupID: clusterBackupId || undefined,
    }));
  if (states.some(({ phase }) => phase < Phase.COMPLETED))
    return { StateBackups, Phase: 'transferring', FinishedAt: undefined };
  // The state's own error is for admins.
  const problem = ({ id, target }: BackupRun) =>
    `the volumes are stored, but the backup of the cluster's changed state to ${target} did not complete: an admin sees why with "swarmctl backup wait ${id}"`;
  const failed = states.filter(({ phase }) => phase !== Phase.COMPLETED);
  const own = failed.find(({ target }) => target === run.target);
  const Warnings = [...run.warnings, ...failed.filter((one) => one !== own).map(problem)];
  return { StateBackups, Warnings, ...(own && { Phase: 'failed', Error: problem(own) }) };
}

/** On one node, or on any if `nodeId` is empty. */
export function slotsUsing(tx: ReadTx, volumes: readonly string[], nodeId: string): VolumeSlot[] {
  const owners = volumes
    .flatMap((volume) => tx.find('claim', { volume }))
    .filter((claim) => !nodeId || claim.nodeId === nodeId)
    .flatMap((claim) => usesOf(tx, claim))
    .filter(({ service }) => service.spec?.mode?.$case === 'replicated')
    .filter(({ owner }) => !isCompletedOwner(tx, owner))
    .map(({ owner }) => [ownerName(owner), { Service: owner.service, Slot: owner.slot }] as const);
  return [...new Map(owners).values()];
}
