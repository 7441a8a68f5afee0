// The volumes of global services: one name, and a copy with its own data ID on each node.

import { hasPolicyLabels } from '../../../../common/data/backups/policy-labels.ts';
import type { Node, Service, VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import type { Mount } from '../../../../proto/gen/swarm/specs.ts';
import type { ReadTx } from '../../../store/types.ts';
import { satisfies } from '../../nodes/satisfies.ts';
import { isGlobal } from '../../specs/modes.ts';
import { copyState } from '../copy-state.ts';
import {
  expandSource,
  firstTask,
  isOnNodeDisk,
  stableName,
  volumeMounts,
} from '../local-volumes.ts';
import { policiesOf } from './protection.ts';

export const PER_NODE_FEATURE_LEVEL = 4;

/** Undefined unless a global service has the mount, under the same name on all nodes. */
export function perNodeName(service: Service, mount: Mount): string | undefined {
  return isGlobal(service) && isOnNodeDisk(mount)
    ? stableName(mount, firstTask(service))
    : undefined;
}

/** Those that are snapshotted together. A reader has no part in them, unless it declares their policy. */
export function perNodeVolumes(service: Service): string[] {
  if (!isGlobal(service)) return [];
  return volumeMounts(service.spec?.task)
    .filter(({ readonly, volumeOptions }) => !readonly || hasPolicyLabels(volumeOptions?.labels))
    .flatMap((mount) => perNodeName(service, mount) ?? []);
}

/** The global services that mount the name. None if a slot owns a copy, since that is then its one home. */
export function globalUsers(tx: ReadTx, volume: string): Service[] {
  if (isOwned(tx, volume)) return [];
  return [...tx.all('service')].filter(
    (service) =>
      isGlobal(service) &&
      volumeMounts(service.spec?.task).some((mount) => perNodeName(service, mount) === volume),
  );
}

/** A backup policy outlives the service. */
export function isPerNodeVolume(tx: ReadTx, volume: string): boolean {
  if (isOwned(tx, volume)) return false;
  if (globalUsers(tx, volume).length > 0) return true;
  const copies = nodeCopies(tx, volume);
  return (
    copies.length > 1 &&
    copies.every(({ stamp, formerOwners }) => !stamp?.users.length && formerOwners.length === 0) &&
    policiesOf(tx.get('protection', volume)).backup !== undefined
  );
}

/** The copies on the nodes of this cluster, whether those are up or not. */
export function nodeCopies(tx: ReadTx, volume: string): VolumeClaim[] {
  return tx
    .find('claim', { volume })
    .filter((claim) => claim.stamp && !claim.isReleased && copyState(claim) === 'current')
    .filter(({ nodeId }) => tx.get('node', nodeId))
    .sort((a, b) => a.id.localeCompare(b.id));
}

/** `volume`, and transitively the other volumes that its services write. Sorted. */
export function perNodeGroup(tx: ReadTx, volume: string): string[] {
  const names = new Set([volume]);
  const isPlain = (name: string) =>
    nodeCopies(tx, name).every(({ stamp }) => !stamp?.isRemote && !stamp?.origin?.hasOptions);
  for (const name of names) {
    for (const own of globalUsers(tx, name).map(perNodeVolumes)) {
      if (!own.includes(name)) continue;
      for (const other of own) if (!isOwned(tx, other) && isPlain(other)) names.add(other);
    }
  }
  return [...names].sort();
}

/** Whether the global service's constraints allow the node, and its task there mounts `volume`. */
export function mountsOnNode(service: Service, volume: string, node: Node): boolean {
  const { task } = service.spec ?? {};
  const template = { ...firstTask(service), slot: 0, id: '', name: '' };
  return (
    isGlobal(service) &&
    volumeMounts(task).some(
      (mount) => isOnNodeDisk(mount) && expandSource(mount.source, template, node) === volume,
    ) &&
    satisfies(node, task?.placement?.constraints ?? [])
  );
}

function isOwned(tx: ReadTx, volume: string): boolean {
  return tx.find('claim', { volume }).some(({ owners }) => owners.length > 0);
}
