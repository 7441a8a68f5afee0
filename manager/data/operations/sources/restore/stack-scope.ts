// The volumes that the restore of a stack covers, and the targets that have their backups.

import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import type {
  BackupTarget,
  StartStackRestoreRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import type { VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { globalUsers, isPerNodeVolume } from '../../../../model/volumes/copies/per-node.ts';
import { policiesOf } from '../../../../model/volumes/copies/protection.ts';
import { copyState } from '../../../../model/volumes/copy-state.ts';
import { awaitedCopies, isLostData } from '../../../../model/volumes/lost-data.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { chooseTarget } from '../../../backups/operations.ts';
import { restoredVolumesOf } from '../../../backups/stack-volumes.ts';
import { copyOfBackup, restoresPerNode } from './per-node.ts';
import { mountersOf } from './placement.ts';
import { currentOwner } from './plan.ts';

/** What one backup replaces: a volume, or one node's copy of a per-node volume. */
export interface Destination {
  /** `VOLUME` or `NODE/VOLUME` */
  readonly name: string;
  readonly volume: string;
  /** Of a per-node copy, unless it is lost. */
  readonly nodeId?: string;
}

export interface StackScope {
  readonly destinations: readonly Destination[];
  /** They have backups, but the stack no longer uses them. */
  readonly unused: readonly Destination[];
}

/** The named target, those of the volumes' policies, or the only one. */
export function stackTargets(
  tx: ReadTx,
  { stack, target, excluded }: StartStackRestoreRequest,
): BackupTarget[] {
  const ofPolicies = restoredVolumesOf(tx, stack)
    .filter((volume) => !excluded.includes(volume))
    .flatMap((volume) => policyTarget(tx, volume) ?? []);
  const names = target || ofPolicies.length === 0 ? [target] : [...new Set(ofPolicies)];
  return names.map((name) => chooseTarget(tx, name));
}

export function policyTarget(tx: ReadTx, volume: string): string | undefined {
  return policiesOf(tx.get('protection', volume)).backup?.target;
}

/** What a backup of the stack would cover now, and the volumes that are left only in `backups`. */
export function stackScope(
  tx: ReadTx,
  stack: string,
  backups: readonly StoredBackup[],
): StackScope {
  const current = restoredVolumesOf(tx, stack).flatMap((volume): Destination[] =>
    isPerNodeVolume(tx, volume) || awaitedCopies(tx, volume).length > 0
      ? perNodeCopies(tx, volume).map((copy) => copyDestination(tx, copy))
      : [{ name: volume, volume }],
  );
  const others = new Map(
    backups
      .filter((backup) => backup.stack === stack)
      .map(destinationFinder(tx))
      .map((one) => [one.name, one]),
  );
  for (const { name } of current) others.delete(name);
  const isRemoved = tx.find('service', { stack }).length === 0;
  const isUsed = ({ volume, nodeId }: Destination): boolean => {
    if ((currentOwner(tx, volume) ?? stack) !== stack) return false;
    // The copy of a node that has left.
    if (!nodeId && isPerNodeVolume(tx, volume) && perNodeCopies(tx, volume).length > 0)
      return false;
    return isRemoved || globalUsers(tx, volume).length > 0 || mountersOf(tx, [volume]).length > 0;
  };
  const used = [...others.values()].filter(isUsed);
  return {
    destinations: [...current, ...used],
    unused: [...others.values()].filter((one) => !used.includes(one)),
  };
}

/** Caches its results, because a repository has thousands of backups of the same few copies. */
export function destinationFinder(tx: ReadTx): (backup: StoredBackup) => Destination {
  const known = new Map<string, Destination>();
  return (backup) => {
    const key = [backup.volume, backup.series, backup.version?.dataId].join('/');
    const destination = known.get(key) ?? destinationOf(tx, backup);
    known.set(key, destination);
    return destination;
  };
}

function destinationOf(tx: ReadTx, backup: StoredBackup): Destination {
  const { volume, series } = backup;
  if (!restoresPerNode(tx, backup)) return { name: volume, volume };
  const copy = copyOfBackup(tx, perNodeCopies(tx, volume), backup);
  return copy
    ? copyDestination(tx, copy)
    : { name: series ? `${series}/${volume}` : volume, volume };
}

/** Includes those whose files are missing. */
function perNodeCopies(tx: ReadTx, volume: string): VolumeClaim[] {
  const onNodes = tx
    .find('claim', { volume })
    .filter((one) => !one.isReleased && copyState(one) !== 'stale' && tx.get('node', one.nodeId));
  return [...onNodes, ...awaitedCopies(tx, volume)];
}

function copyDestination(tx: ReadTx, copy: VolumeClaim): Destination {
  const { volume, nodeId } = copy;
  return {
    name: `${nodeName(tx, nodeId)}/${volume}`,
    volume,
    ...(!isLostData(copy) && { nodeId }),
  };
}
