import type { Node, Task, VolumeClaim, VolumePlacement } from '../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';
import { isConfirmed } from '../store/claim-lifecycle.ts';
import { claimId, includesOwner, type TaskVolume, taskVolumes } from '../store/claims.ts';
import { hasOneSlot } from '../store/local-volumes.ts';
import { nodeName } from '../store/node-name.ts';
import type { ReadTx } from '../store/types.ts';

/** A volume that restricts a task to one node. */
export interface Pin {
  readonly volume: string;
  readonly nodeId: string;
  readonly nodeName: string;
  /** Undefined once it is removed. */
  readonly node: Node | undefined;
}

/** Where a task's local volumes want it to run. */
export interface VolumeAffinity {
  readonly pins: readonly Pin[];
  /** The ids of the nodes to try first. */
  readonly preferred: readonly string[];
}

export function volumeAffinity(tx: ReadTx, task: Task): VolumeAffinity {
  const volumes = taskVolumes(tx, task);
  const pins = volumes.flatMap(({ claim, policy, name: volume }) => {
    if (!claim) return [];
    const { nodeId } = claim;
    const node = tx.get('node', nodeId);
    // A new leader marks all nodes unknown until they register: no reason to abandon the data.
    if (policy === 'prefer' && node?.status?.state !== NodeState.UNKNOWN) return [];
    return [{ volume, nodeId, node, nodeName: nodeName(tx, nodeId) }];
  });
  const own = volumes.flatMap(({ claim }) => claim ?? []);
  const copies = own.length > 0 ? own : volumes.flatMap((one) => sharedCopies(tx, task, one));
  return { pins, preferred: copies.map(({ nodeId }) => nodeId) };
}

/** For a task that is being assigned, before it claims its volumes. */
export function volumePlacement(tx: ReadTx, task: Task): VolumePlacement | undefined {
  const required: string[] = [];
  const warnings: string[] = [];
  for (const volume of taskVolumes(tx, task)) {
    const { claim, name, owner, policy } = volume;
    const copies = claim ? [claim] : sharedCopies(tx, task, volume);
    const [first] = copies;
    if (first && !copies.some(({ nodeId }) => nodeId === task.nodeId)) {
      warnings.push(dataLeftBehind(tx, first, task.nodeId));
    } else if (claim && policy === 'pin' && isConfirmed(claim, owner)) required.push(name);
  }
  return required.length + warnings.length > 0 ? { required, warnings } : undefined;
}

/**
 * The copies of other slots, for the only slot of a service that has none yet: a backup job should
 * find its database's volume. Not a pin, since unrelated services may use one name on different nodes.
 * A restored copy without owners comes first, for any slot.
 */
function sharedCopies(tx: ReadTx, task: Task, { name, owner }: TaskVolume): VolumeClaim[] {
  const service = tx.get('service', task.serviceId);
  const restored = tx
    .find('claim', { volume: name })
    .filter(({ isRestored, owners }) => isRestored && owners.length === 0);
  if (restored.length > 0 || !service || !hasOneSlot(service)) return restored;
  return tx
    .find('claim', { volume: name })
    .filter(({ owners, formerOwners }) => owners.length > 0 && !includesOwner(formerOwners, owner));
}

function dataLeftBehind(tx: ReadTx, { volume, nodeId }: VolumeClaim, targetId: string): string {
  const found = tx.get('claim', claimId(targetId, volume)) ? 'a different copy of' : 'an empty';
  const [source, target] = [nodeName(tx, nodeId), nodeName(tx, targetId)];
  return `starts with ${found} volume ${volume} on ${target}: its data is on ${source}`;
}
