// Turns a request for a restore into a run.

import type { Caller } from '../../../../../common/api/access/roles.ts';
import { conflict, failedPrecondition, invalid } from '../../../../../common/base/errors.ts';
import { safeCount } from '../../../../../common/base/safe-count.ts';
import { latestCompleteGroup } from '../../../../../common/data/backups/groups.ts';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import { dataVersionOf, grewOutOf } from '../../../../../common/data/lineage.ts';
import { belongsTo } from '../../../../../common/data/volume-origin.ts';
import { isVolumeName } from '../../../../../common/docker/containers/volume-name.ts';
import { humanSize } from '../../../../../common/formats/units.ts';
import { BACKUP_LIMITS } from '../../../../../common/limits/backups.ts';
import { ENGINE_LIMITS } from '../../../../../common/limits/engine.ts';
import { checkLimit } from '../../../../../common/limits/limit.ts';
import {
  BackupRun,
  type StartRestoreRequest,
  BackupRun_Type as Type,
} from '../../../../../proto/gen/swarm/backups.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import { fullBackupOf, isEmptiedSince } from '../../../../model/volumes/copies/lineage.ts';
import {
  homeCopies,
  isPlain,
  snapshotGroup,
} from '../../../../model/volumes/copies/snapshot-group.ts';
import { standbyOf } from '../../../../model/volumes/copies/standby.ts';
import { homeOf } from '../../../../model/volumes/copies/standby-home.ts';
import { narrow, stampOf } from '../../../../model/volumes/copy-state.ts';
import { unreportedNode } from '../../../../model/volumes/obstacles.ts';
import { volumeOwnership } from '../../../../model/volumes/ownership.ts';
import { requireNoRestore } from '../../../../model/volumes/restores.ts';
import type { ReadTx } from '../../../../store/types.ts';
import {
  authorizeRestore,
  isOwnBackup,
  maySeeBackup,
  ownerOfRestored,
} from '../../../backups/access.ts';
import { NoBackupError } from '../../../backups/other-targets.ts';
import { commonStack, namesOf } from '../../../backups/records.ts';
import { requireIdle } from '../../../holds/checks.ts';
import { changedSecretWarnings } from '../../changed-secrets.ts';
import { atOneCopy, backupsOfNode, restoresPerNode } from './per-node.ts';
import { chooseNode } from './placement.ts';

const LIST_HINT = '"swarmctl backup ls" lists the backups.';

export function validateRestore({ volume, newName }: StartRestoreRequest): void {
  for (const name of newName ? [volume, newName] : [volume]) {
    checkLimit(ENGINE_LIMITS.pathComponent, 'volume name', name.length);
    if (!isVolumeName(name)) throw invalid(`invalid volume name: ${JSON.stringify(name)}`);
  }
}

/** The run has no ID yet. `caller` is undefined for an admin. */
export function planRestore(
  tx: ReadTx,
  request: StartRestoreRequest,
  backups: readonly StoredBackup[],
  caller: Caller | undefined,
): BackupRun {
  const run = planGroup(tx, request, selectBackups(tx, request, backups, caller), backups, caller);
  return { ...run, warnings: [...run.warnings, ...leftOut(tx, namesOf(run))] };
}

/** The run that restores `group`, which is of one snapshot. */
export function planGroup(
  tx: ReadTx,
  request: StartRestoreRequest,
  group: readonly StoredBackup[],
  backups: readonly StoredBackup[],
  caller: Caller | undefined,
): BackupRun {
  const { target, newName, nodeId } = request;
  checkLimit(BACKUP_LIMITS.groupVolumes, 'volumes', group.length);
  const volumes = group.map((backup) => {
    const name = newName || backup.volume;
    // Any node can write a repository's tags.
    validateRestore({ ...request, volume: backup.volume });
    if (caller) authorizeRestore({ tx, caller }, backup, name);
    requireReplaceable(tx, name, newName !== '');
    return {
      name,
      source: backup.volume,
      backupId: backup.id,
      stack: currentOwner(tx, name) ?? ownerOfRestored(caller, backup, name),
    };
  });
  const planned = BackupRun.fromPartial({
    type: Type.RESTORE,
    target,
    volumes,
    stack: commonStack(volumes),
    requestedNodeId: nodeId,
    totalBytes: safeCount(group.reduce((sum, { bytes }) => sum + bytes, 0)),
  });
  const isPerNode = !newName && group.every((backup) => restoresPerNode(tx, backup));
  const run = isPerNode ? atOneCopy(tx, planned, group) : planned;
  chooseNode(tx, run);
  const warnings = group.flatMap((backup) => [
    ...sideEffects(tx, backup, newName || backup.volume),
    ...(request.backupId ? [] : largerPredecessor(tx, backup, backups, caller)),
  ]);
  const takenAtMs = group.find((backup) => isOwnBackup(tx, backup))?.takenAtMs;
  const secrets = changedSecretWarnings(tx, { kind: 'backup', volumes: namesOf(run), takenAtMs });
  return { ...run, warnings: [...warnings, ...secrets] };
}

/** Empty for the admins, and undefined for a name that is free. */
export function currentOwner(tx: ReadTx, name: string): string | undefined {
  const ownership = volumeOwnership(tx, name);
  return ownership && (ownership.stack ?? '');
}

function selectBackups(
  tx: ReadTx,
  request: StartRestoreRequest,
  backups: readonly StoredBackup[],
  caller: Caller | undefined,
): StoredBackup[] {
  const { volume, target, backupId, newName, isAlone } = request;
  const isSingle = isAlone || newName !== '';
  const visible = backups.filter(
    (one) => one.volume === volume && (!caller || maySeeBackup(tx, caller, one)),
  );
  const own = visible.filter((one) => isOwnBackup(tx, one));
  const matches = backupId
    ? visible.filter(({ id }) => id.startsWith(backupId))
    : backupsOfNode(tx, own, request.nodeId);
  const [newest, other] = matches;
  if (!newest) {
    const hint =
      !backupId && visible.length > 0
        ? `Another cluster's backup must be named by its ID. ${LIST_HINT}`
        : LIST_HINT;
    const what = backupId ? `backup ${backupId}` : 'backup';
    throw new NoBackupError(
      'SWM_NOT_FOUND',
      `target ${target} has no ${what} of volume ${volume}`,
      {
        targets: [target],
        volumes: [volume],
        idPrefix: backupId,
        hint,
      },
    );
  }
  if (backupId && other) throw invalid(`backup ID ${backupId} is ambiguous`, LIST_HINT);
  const group = latestCompleteGroup(
    [...matches, ...backups.filter((one) => one.volume !== volume)],
    volume,
  );
  if (isSingle) return [group?.[0] ?? newest];
  if (group) return group;
  throw failedPrecondition(
    `the backup of volume ${volume} is incomplete: it lacks other volumes of its snapshot`,
    'Choose another backup, or restore only this volume with --alone.',
  );
}

function requireReplaceable(tx: ReadTx, volume: string, mustBeNew: boolean): void {
  requireNoRestore(tx, volume);
  const unreported = [...tx.all('node')].find((node) => node.volumesUnreported && !isDown(node));
  if (unreported) throw failedPrecondition(unreportedNode(tx, volume, unreported).text);
  for (const claim of tx.find('claim', { volume })) {
    if (mustBeNew)
      throw conflict(
        `volume ${volume} already exists on ${nodeName(tx, claim.nodeId)}`,
        `Choose another name. To refresh ${volume}, restore with --as NEW, and then run: swarmctl volume export NEW | swarmctl volume import --force --stop ${volume}`,
      );
    if (!isPlain(claim))
      throw failedPrecondition(
        `volume ${volume} has driver options, so it cannot be replaced`,
        'Restore it under a new name.',
      );
    requireIdle(tx, claim);
  }
}

function* sideEffects(tx: ReadTx, backup: StoredBackup, name: string): Iterable<string> {
  const standbyAt = standbyOf(tx, name)?.copy?.takenAt?.getTime() ?? 0;
  if (standbyAt > backup.takenAtMs && homeOf(tx, name).state === 'lost')
    yield `the standby copy of ${name} is newer than this backup, and its node will keep it as volume ${name}.replaced-ID: to continue from it instead of restoring, run "swarmctl volume promote ${name}"`;
  const [home] = narrow(
    homeCopies(tx, backup.volume),
    ({ stamp }) => stamp?.id === backup.version?.dataId,
  );
  const full = home && fullBackupOf(tx, home)?.backupId;
  if (full && !isEmptiedSince(tx, home, backup.version))
    yield `this backup of ${backup.volume} is from after it lost most of its files: the last full one is --backup ${full.slice(0, 8)}`;
  const current = home && stampOf(home);
  const { version } = backup;
  if (
    current &&
    version &&
    current.id !== version.dataId &&
    !grewOutOf(dataVersionOf(current), version)
  )
    yield `this backup is of an earlier volume named ${backup.volume}, not of the current one`;
  const owner = currentOwner(tx, name) ?? backup.stack;
  if (owner !== backup.stack)
    yield `the backup ${belongsTo(backup.stack)}, but volume ${name} ${belongsTo(owner)}`;
}

/** After `stack down --volumes` and a deploy, the latest backup is that of a new, empty volume. */
function largerPredecessor(
  tx: ReadTx,
  { volume, version, bytes }: StoredBackup,
  backups: readonly StoredBackup[],
  caller: Caller | undefined,
): string[] {
  const earlier = backups.find(
    (one) =>
      one.volume === volume &&
      one.version?.dataId !== version?.dataId &&
      one.bytes > 2 * bytes &&
      isOwnBackup(tx, one) &&
      (!caller || maySeeBackup(tx, caller, one)),
  );
  if (!earlier || restoresPerNode(tx, earlier)) return [];
  return [
    `this backup of ${volume} has ${humanSize(bytes)}, but that of an earlier volume of the same name has ${humanSize(earlier.bytes)}: --backup ${earlier.id.slice(0, 8)}`,
  ];
}

export function leftOut(tx: ReadTx, names: readonly string[]): string[] {
  const related = new Set(names.flatMap((name) => snapshotGroup(tx, name)?.volumes ?? []));
  const others = [...related].filter((name) => !names.includes(name));
  return others.length > 0
    ? [`not restored, although the same tasks mount them: ${others.join(', ')}`]
    : [];
}
