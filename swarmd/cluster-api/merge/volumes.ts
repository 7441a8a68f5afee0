import type { VolumeCopyObject } from '../../../common/api/data/cluster-volumes.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { claimId, nodeName, type ReadTx } from '../../../manager/index.ts';
import { copyProtection } from '../../api/convert/data/volume-protection.ts';
import { isListedCopy, volumeCopyToApi } from '../../api/convert/data/volume-status.ts';

/** A volume as its node lists it. */
export interface NodeVolume {
  readonly Name: string;
  readonly UsageData?: { readonly Size: number };
}

/** Joins the volumes of the nodes that responded, by node ID, with the records. */
export function volumeCopies(
  tx: ReadTx,
  listed: ReadonlyMap<string, readonly NodeVolume[]>,
  now: number,
): VolumeCopyObject[] {
  const copies = new Map<string, VolumeCopyObject>();
  for (const [nodeId, volumes] of listed) {
    const Node = { ID: nodeId, Name: nodeName(tx, nodeId) };
    for (const { Name, UsageData } of volumes) {
      const claim = tx.get('claim', claimId(nodeId, Name));
      copies.set(claimId(nodeId, Name), {
        ...(claim ? volumeCopyToApi(tx, claim) : { Name, Node, Owners: [], State: 'unclaimed' }),
        ...(UsageData && UsageData.Size >= 0 ? { Size: UsageData.Size } : {}),
      });
    }
  }
  for (const claim of tx.all('claim')) {
    const { id, nodeId, owners, volume } = claim;
    if (copies.has(id) || !isListedCopy(tx, claim)) continue;
    const copy = volumeCopyToApi(tx, claim);
    if (!listed.has(nodeId)) {
      copies.set(id, { ...copy, State: tx.get('node', nodeId) ? 'unreachable' : 'node removed' });
    } else if (isBindName(volume)) copies.set(id, copy);
    else if (owners.length > 0) copies.set(id, { ...copy, State: 'missing' });
  }
  return Array.from(copies.values(), (copy) => ({
    ...copy,
    ...copyProtection(tx, copy.Node.ID, copy.Name, now),
  }));
}
