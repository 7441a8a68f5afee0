import { SwarmError } from '../../../common/base/errors.ts';
import { claimId, copyState, type ReadTx } from '../../../manager/index.ts';
import type { Candidate } from '../candidates.ts';

/**
 * The candidates as the records of the volumes `names` see them: a node with a stale copy is not
 * eligible. Throws SWM_UNAVAILABLE where placement would create an empty volume although it has data.
 */
export function withVolumeRecords(
  tx: ReadTx,
  names: readonly string[],
  candidates: readonly Candidate[],
): Candidate[] {
  for (const name of names) requireReachable(tx, name, candidates);
  return candidates.map((candidate) => {
    const { node, facts } = candidate;
    if (!facts) return candidate;
    // A blank volume is deleted when it follows a container, which a service's volume must not be.
    const volumes = facts.volumes.flatMap((volume) => {
      const claim = tx.get('claim', claimId(node.id, volume.name));
      if (claim && copyState(claim) === 'stale') return [];
      const isUsed = claim && (claim.owners.length > 0 || claim.stamp?.users[0] !== undefined);
      return isUsed ? { ...volume, isBlank: false } : volume;
    });
    const staleVolume = names.find((name) => isStaleOn(tx, node.id, name));
    return { node, facts: { ...facts, volumes }, staleVolume };
  });
}

export function isStaleOn(tx: ReadTx, nodeId: string, volume: string): boolean {
  const claim = tx.get('claim', claimId(nodeId, volume));
  return claim !== undefined && copyState(claim) === 'stale';
}

function requireReachable(tx: ReadTx, volume: string, candidates: readonly Candidate[]): void {
  const usable = candidates.filter(({ node }) => !isStaleOn(tx, node.id, volume));
  if (usable.some(({ facts }) => facts?.volumes.some(({ name }) => name === volume))) return;
  for (const { node, facts } of usable) {
    const claim = tx.get('claim', claimId(node.id, volume));
    if (facts || !claim || claim.isReleased || claim.stamp?.isRemote) continue;
    throw new SwarmError(
      'SWM_UNAVAILABLE',
      `volume ${volume} is on ${node.name}, which is unreachable`,
      {
        hint: `Start that node, or create an empty volume with "swarmctl --cluster volume create NODE/${volume}".`,
      },
    );
  }
}
