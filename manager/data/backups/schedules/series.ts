import type { BackupTarget } from '../../../../proto/gen/swarm/backups.ts';
import { type BackupPolicy, ScheduleStatus } from '../../../../proto/gen/swarm/protection.ts';
import { requireObject } from '../../../admission/write.ts';
import { type Key, keysFor } from '../../../controller/controller.ts';
import { isSameMessage } from '../../../model/same-message.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { policiesOf } from '../../../model/volumes/copies/protection.ts';
import type { ReadTx, WriteTx } from '../../../store/types.ts';
import { isForTarget } from '../targets/spec.ts';

/** The backups that one policy asks for: of a volume, or of the cluster's state. */
export interface Series {
  /** Of the object that stores the status. */
  readonly key: Key;
  /** Empty for the cluster's state. */
  readonly volume: string;
  readonly policy: BackupPolicy;
  readonly status: ScheduleStatus;
}

export function seriesKeys(tx: ReadTx): Key[] {
  return [
    ...keysFor('protection', tx.all('protection')),
    ...keysFor('backupTarget', tx.all('backupTarget')),
  ];
}

function storedStatus(tx: ReadTx, { kind, id }: Key): ScheduleStatus | undefined {
  return kind === 'protection'
    ? tx.get(kind, id)?.backups
    : tx.get('backupTarget', id)?.clusterBackups;
}

/** Undefined without a policy. */
export function seriesAt(tx: ReadTx, key: Key): Series | undefined {
  const volume = key.kind === 'protection' ? key.id : '';
  const policy = volume
    ? policiesOf(tx.get('protection', volume)).backup
    : clusterPolicy(tx.get('backupTarget', key.id));
  if (!policy) return undefined;
  const { target } = policy;
  const stored = storedStatus(tx, key);
  const status = stored && isForTarget(stored, target) ? stored : statusOnTarget(target, stored);
  return { key, volume, policy, status };
}

/** A status starts anew with each target, but remembers where the last backup is. */
export function statusOnTarget(
  target: string,
  before: Partial<ScheduleStatus> | undefined,
): ScheduleStatus {
  const known = [before, before?.former].flatMap((one) =>
    one?.target && one.lastSuccessAt
      ? { target: one.target, lastSuccessAt: one.lastSuccessAt }
      : [],
  );
  return ScheduleStatus.fromPartial({
    target,
    lastSuccessAt: known.find((one) => isForTarget(one, target))?.lastSuccessAt,
    former: known.find((one) => !isForTarget(one, target)),
  });
}

export function seriesOfTarget(
  tx: ReadTx,
  target: string,
  keys: readonly Key[] = seriesKeys(tx),
): Series[] {
  return keys
    .flatMap((key) => seriesAt(tx, key) ?? [])
    .filter(({ policy }) => isForTarget(policy, target));
}

/** The series that a backup of these volumes serves. No volumes stand for the cluster's state. */
export function seriesOfGroup(tx: ReadTx, target: string, volumes: readonly string[]): Series[] {
  const keys =
    volumes.length > 0
      ? keysFor('protection', volumes)
      : keysFor('backupTarget', tx.all('backupTarget'));
  return seriesOfTarget(tx, target, keys);
}

export function updateStatus(
  tx: WriteTx,
  { key, status }: Series,
  change: Partial<ScheduleStatus>,
): void {
  putStatus(tx, key, { ...status, ...change });
}

/** Writes nothing if nothing changes. */
export function putStatus(tx: WriteTx, key: Key, status: ScheduleStatus | undefined): void {
  const stored = storedStatus(tx, key);
  if (stored && status ? isSameMessage(ScheduleStatus, stored, status) : stored === status) return;
  if (key.kind === 'protection')
    tx.update('protection', { ...requireObject(tx, 'protection', key.id), backups: status });
  else
    tx.update('backupTarget', {
      ...requireObject(tx, 'backupTarget', key.id),
      clusterBackups: status,
    });
}

function clusterPolicy(target: BackupTarget | undefined): BackupPolicy | undefined {
  return target?.spec?.cluster && { ...target.spec.cluster, target: nameOf(target.spec) };
}
