import type { VolumeStatus } from '../../../../common/api/data/cluster-volumes.ts';
import type {
  VolumeProtectionObject,
  VolumeStandbyObject,
} from '../../../../common/api/data/volume-policies.ts';
import {
  DEFAULT_HOOK_TIMEOUT_MS,
  DEFAULT_MAX_PAUSE_MS,
  POLICY_KINDS,
} from '../../../../common/data/backups/policy-labels.ts';
import { formatRetention } from '../../../../common/data/backups/retention.ts';
import {
  homeCopies,
  isStandbyOverdue,
  nodeName,
  policiesOf,
  type ReadTx,
  snapshotGroup,
} from '../../../../manager/index.ts';
import type { VolumeProtection } from '../../../../proto/gen/swarm/protection.ts';

const NS_PER_MS = 1e6;

export function protectionToApi(tx: ReadTx, volume: string, now: number): VolumeProtectionObject {
  const record = tx.get('protection', volume);
  const { backup, snapshot } = policiesOf(record);
  const group = snapshotGroup(tx, volume);
  return {
    Volume: volume,
    Home: group && nodeName(tx, group.nodeId),
    Group: group?.volumes ?? [volume],
    Assigned: POLICY_KINDS.filter((kind) => record?.assigned?.[kind]),
    Standby: standbyToApi(tx, record, now),
    Backup: backup && {
      Target: backup.target,
      Schedule: backup.schedule,
      Timezone: backup.timeZone || 'UTC',
      Keep: formatRetention(backup.keep),
      LastSuccessAt: record?.backups?.lastSuccessAt?.toISOString(),
      FormerTarget: record?.backups?.lastSuccessAt ? undefined : record?.backups?.former?.target,
      Error: record?.backups?.obstacle || record?.backups?.error || undefined,
    },
    Snapshot: snapshot && {
      MaxPause: (snapshot.maxPauseMs || DEFAULT_MAX_PAUSE_MS) * NS_PER_MS,
      Before: snapshot.before,
      After: snapshot.after,
      Service: snapshot.service,
      Timeout: (snapshot.commandTimeoutMs || DEFAULT_HOOK_TIMEOUT_MS) * NS_PER_MS,
      MayShrink: snapshot.mayShrink ?? false,
    },
  };
}

/** Empty for a stale or unrelated copy of that name, which the policies do not cover. */
export function copyProtection(
  tx: ReadTx,
  nodeId: string,
  volume: string,
  now: number,
): Pick<VolumeStatus, 'Protection'> {
  if (!tx.get('protection', volume) || !isHome(tx, nodeId, volume)) return {};
  const Protection = protectionToApi(tx, volume, now);
  return isProtected(Protection) || Protection.Snapshot ? { Protection } : {};
}

/** Those of the volumes that `nodeId` does not list. */
export function protectedElsewhere(
  tx: ReadTx,
  nodeId: string,
  now: number,
): VolumeProtectionObject[] {
  return [...tx.all('protection')]
    .filter(({ id }) => !isHome(tx, nodeId, id))
    .map(({ id }) => protectionToApi(tx, id, now))
    .filter(isProtected);
}

export function isProtected({ Standby, Backup }: VolumeProtectionObject): boolean {
  return Standby !== undefined || Backup !== undefined;
}

function isHome(tx: ReadTx, nodeId: string, volume: string): boolean {
  return homeCopies(tx, volume).some((claim) => claim.nodeId === nodeId);
}

function standbyToApi(
  tx: ReadTx,
  record: VolumeProtection | undefined,
  now: number,
): VolumeStandbyObject | undefined {
  const { standby } = policiesOf(record);
  const { copy, error } = record?.standby ?? {};
  if (!standby && !copy) return undefined;
  return {
    Every: (standby?.everyMs ?? 0) * NS_PER_MS,
    Overdue: isStandbyOverdue(record, now),
    Copy: copy?.takenAt && {
      Node: nodeName(tx, copy.nodeId),
      TakenAt: copy.takenAt.toISOString(),
      Bytes: copy.bytes,
      SentBytes: copy.sentBytes,
      Pause: copy.pausedMs * NS_PER_MS,
    },
    Error: error || undefined,
  };
}
