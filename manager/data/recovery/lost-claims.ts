import { groupBy } from '../../../common/base/group-by.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State } from '../../../proto/gen/swarm/volumes.ts';
import { claimId, includesOwner, taskVolumes } from '../../model/volumes/claims.ts';
import { stampOf } from '../../model/volumes/copy-state.ts';
import { isLostData, lostNodeId } from '../../model/volumes/lost-data.ts';
import type { ReadTx } from '../../store/types.ts';

/** Gives the record with which a recovered cluster keeps a copy's services waiting for the data. */
export function lostClaimMaker(tx: ReadTx): (claim: VolumeClaim) => VolumeClaim {
  const names = uniqueHostnames(tx);
  return (claim) => {
    if (isLostData(claim)) return claim;
    const [name, { volume }, stamp] = [names.get(claim.nodeId), claim, stampOf(claim)];
    // A record from an earlier recovery may have the hostname.
    const isFree = name && !tx.get('claim', claimId(lostNodeId(name), volume));
    const nodeId = lostNodeId(isFree ? name : claim.nodeId);
    return {
      ...claim,
      id: claimId(nodeId, volume),
      nodeId,
      stamp: stamp && { ...stamp, state: State.ACTIVE, transfer: '' },
      desiredStamp: undefined,
      // The tasks may have run since the backup.
      tentative: [],
      isMissing: false,
      isReplaced: false,
    };
  };
}

/** A remote volume has no owner, but without its driver options a task would create a local one. */
export function ownedClaims(tx: ReadTx): VolumeClaim[] {
  const claims = new Map(Array.from(tx.all('claim'), (claim) => [claim.id, claim]));
  const remote = [...claims.values()].filter(({ stamp }) => stamp?.isRemote);
  const homes = new Map(remote.map(({ volume, id }) => [volume, id]));
  for (const task of homes.size > 0 ? tx.all('task') : []) {
    for (const { name, owner, claim } of taskVolumes(tx, task)) {
      const home = claims.get(homes.get(name) ?? '');
      if (!home || claim || includesOwner(home.owners, owner)) continue;
      claims.set(home.id, { ...home, owners: [...home.owners, owner] });
    }
  }
  return [...claims.values()].filter(({ owners }) => owners.length > 0);
}

/** By node ID; only those that can stand in NODE/NAME. */
function uniqueHostnames(tx: ReadTx): Map<string, string> {
  const byName = groupBy([...tx.all('node')], ({ description }) => description?.hostname ?? '');
  return new Map(
    [...byName].flatMap(([name, [node, twin]]) =>
      node && !twin && /^[\w.-]+$/.test(name) ? [[node.id, name] as const] : [],
    ),
  );
}
