import type { VolumeCopyObject } from '../../../common/docker/api-cluster-volumes.ts';
import { groupBy } from '../../../common/group-by.ts';
import { claimId, nodeName, ownerName, type ReadTx } from '../../../manager/index.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';

/** A volume as its node lists it. */
export interface NodeVolume {
  readonly Name: string;
  readonly UsageData?: { readonly Size: number };
}

type Judgement = Pick<VolumeCopyObject, 'State' | 'Current'>;

/** Joins the volumes of the nodes that responded, by node id, with the claims. */
export function volumeCopies(
  tx: ReadTx,
  listed: ReadonlyMap<string, readonly NodeVolume[]>,
): VolumeCopyObject[] {
  const claims = [...tx.all('claim')];
  const owned = groupBy(
    claims.filter(({ owners }) => owners.length > 0),
    ({ volume }) => volume,
  );
  const row = (Name: string, nodeId: string, claim: VolumeClaim | undefined) => ({
    Name,
    Node: { ID: nodeId, Name: nodeName(tx, nodeId) },
    Owners: claim?.owners.map(ownerName) ?? [],
  });
  const copies = new Map<string, VolumeCopyObject>();
  for (const [nodeId, volumes] of listed) {
    for (const { Name, UsageData } of volumes) {
      const claim = tx.get('claim', claimId(nodeId, Name));
      copies.set(claimId(nodeId, Name), {
        ...row(Name, nodeId, claim),
        ...judge(tx, claim, owned.get(Name) ?? []),
        ...(UsageData && UsageData.Size >= 0 ? { Size: UsageData.Size } : {}),
      });
    }
  }
  for (const claim of claims) {
    const { id, nodeId, owners, volume } = claim;
    if (copies.has(id) || (listed.has(nodeId) && owners.length === 0)) continue;
    const unlisted = tx.get('node', nodeId) ? 'unreachable' : 'node removed';
    copies.set(id, {
      ...row(volume, nodeId, claim),
      State: listed.has(nodeId) ? 'missing' : unlisted,
    });
  }
  return [...copies.values()];
}

function judge(
  tx: ReadTx,
  claim: VolumeClaim | undefined,
  owned: readonly VolumeClaim[],
): Judgement {
  if (claim && claim.owners.length > 0) return { State: 'owned' };
  const former = new Set(claim?.formerOwners.map(ownerName));
  for (const { owners, nodeId } of owned) {
    // A copy without a claim may predate claims, so any owner may have used it.
    const Owner = owners.map(ownerName).find((name) => !claim || former.has(name));
    if (Owner) return { State: 'stale', Current: { Owner, Node: nodeName(tx, nodeId) } };
  }
  return { State: claim ? 'released' : 'unclaimed' };
}
