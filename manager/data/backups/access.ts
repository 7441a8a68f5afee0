// What callers other than admins may do with backups.

import { type Caller, roleHas } from '../../../common/api/access/roles.ts';
import type { StoredBackup } from '../../../common/data/backups/stored-backup.ts';
import { isSlotVolumeName } from '../../../common/data/volume-stamp.ts';
import {
  type BackupRun,
  type BackupRunRef,
  type NamedBackup,
  BackupRun_Phase as Phase,
  type StartBackupRequest,
  type StartRestoreRequest,
  type StartStackRestoreRequest,
} from '../../../proto/gen/swarm/backups.ts';
import { Mount } from '../../../proto/gen/swarm/specs.ts';
import type { Actor } from '../../admission/policy/authorize.ts';
import { lacksRight, refuseViolations, requireRight } from '../../admission/policy/refusals.ts';
import { nameViolations, scopeOf } from '../../admission/policy/scope.ts';
import { volumeViolations } from '../../admission/policy/volumes.ts';
import { isOwnOrInherited } from '../../model/ancestors.ts';
import { accessOf } from '../../model/volumes/access.ts';
import { isPerNodeVolume, nodeCopies, perNodeGroup } from '../../model/volumes/copies/per-node.ts';
import { snapshotGroup } from '../../model/volumes/copies/snapshot-group.ts';
import { copyOwnership, volumeOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';

/** Clusters may share a target, and equal names in two of them are unrelated. */
export function isOwnBackup(tx: ReadTx, backup: StoredBackup): boolean {
  return [...tx.all('cluster')].some((cluster) => isOwnOrInherited(cluster, backup));
}

/** The cluster's state and other clusters' backups are for admins. */
export function maySeeBackup(tx: ReadTx, caller: Caller, backup: StoredBackup): boolean {
  if (caller.Role === 'admin') return true;
  return backup.volume !== '' && isOwnBackup(tx, backup) && coversStack(caller, backup.stack);
}

export function maySeeRun(caller: Caller, run: BackupRun): boolean {
  if (caller.Role === 'admin') return true;
  const volumes = [...run.volumes, ...run.named];
  if (run.named.some(({ volume }) => volume === '')) return false;
  return volumes.length > 0 && volumes.every(({ stack }) => coversStack(caller, stack));
}

/** A run also expires the backups of other stacks on its target. */
export function maySeeExpired(caller: Caller, { volume, stack }: NamedBackup): boolean {
  return caller.Role === 'admin' || (volume !== '' && coversStack(caller, stack));
}

/** Empty for the admins. */
export function stackOfCopy(tx: ReadTx, nodeId: string, volume: string): string {
  return copyOwnership(tx, nodeId, volume)?.stack ?? '';
}

/** A share or a grant is not enough, since a snapshot pauses the owner's writers. */
export function authorizeBackup({ tx, caller }: Actor, { volume }: StartBackupRequest): void {
  if (!volume) throw lacksRight(caller, 'admin', "back up the cluster's state");
  for (const name of isPerNodeVolume(tx, volume) ? perNodeGroup(tx, volume) : [])
    for (const { nodeId } of nodeCopies(tx, name))
      requireOwner(caller, stackOfCopy(tx, nodeId, name), `back up volume ${name}`);
  const { nodeId = '', volumes = [] } = snapshotGroup(tx, volume) ?? {};
  for (const name of new Set([volume, ...volumes]))
    requireOwner(caller, stackOfCopy(tx, nodeId, name), `back up volume ${name}`);
}

export function authorizeRestoreRole({ caller }: Actor, { volume }: StartRestoreRequest): void {
  if (!roleHas(caller.Role, 'deploy'))
    throw lacksRight(caller, 'deploy', `restore volume ${volume}`);
}

export function authorizeStackRestore(
  { caller }: Actor,
  { stack }: StartStackRestoreRequest,
): void {
  requireOwner(caller, stack, `restore stack ${stack}`);
}

/** The owner of a free name. A copy under a new name is its restorer's: the admins', or the deployer's stack with that prefix. */
export function ownerOfRestored(
  caller: Caller | undefined,
  backup: StoredBackup,
  name: string,
): string {
  if (name === backup.volume) return backup.stack;
  if (!caller?.Stacks) return '';
  const stacks = caller.Stacks.filter((stack) => name.startsWith(`${stack}_`));
  return stacks.sort((a, b) => b.length - a.length)[0] ?? backup.stack;
}

/** The caller must own the backup, the name, and every copy that has the name. */
export function authorizeRestore({ tx, caller }: Actor, backup: StoredBackup, name: string): void {
  requireOwner(caller, backup.stack, `restore a backup of volume ${backup.volume}`);
  const what = `restore into volume ${name}`;
  const access = accessOf(tx, name);
  if (access) requireOwner(caller, access.stack, what);
  for (const { nodeId } of tx.find('claim', { volume: name }))
    requireOwner(caller, stackOfCopy(tx, nodeId, name), what);
  if (access) return;
  const context = { ...scopeOf(tx, caller), name, stack: ownerOfRestored(caller, backup, name) };
  // No spec may name a slot volume, but it can get its own backup back.
  const violations =
    name === backup.volume && isSlotVolumeName(name)
      ? nameViolations(context, `volume ${name}`, name)
      : volumeViolations(Mount.fromPartial({ source: name }), context);
  refuseViolations(caller, what, violations);
}

export function authorizeRemovalRole({ caller }: Actor): void {
  if (!roleHas(caller.Role, 'deploy')) throw lacksRight(caller, 'deploy', 'remove backups');
}

/** The caller must own the backup, and the volume too: after a handover its backups protect the new owner. */
export function authorizeRemoval({ tx, caller }: Actor, { stack, volume }: StoredBackup): void {
  const what = `remove a backup of volume ${volume}`;
  requireOwner(caller, stack, what);
  const ownership = volumeOwnership(tx, volume);
  if (ownership) requireOwner(caller, ownership.stack ?? '', what);
}

export function authorizeCancel({ tx, caller }: Actor, { runId }: BackupRunRef): void {
  const run = tx.get('backupRun', runId);
  if (!run) return;
  const what = `cancel run ${runId}`;
  const volumes = [...run.volumes, ...run.named];
  // Pruning serves the whole target.
  if (volumes.length === 0 || run.phase === Phase.PRUNING) throw lacksRight(caller, 'admin', what);
  for (const { stack } of volumes) requireOwner(caller, stack, what);
}

function requireOwner(caller: Caller, stack: string, what: string): void {
  requireRight(caller, 'deploy', stack || undefined, what);
}

function coversStack({ Stacks }: Caller, stack: string): boolean {
  return !Stacks || Stacks.includes(stack);
}
