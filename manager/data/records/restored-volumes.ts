import { SwarmError } from '../../../common/base/errors.ts';
import type {
  RestoredVolumeRequest,
  RestoredVolumeResponse,
} from '../../../proto/gen/swarm/control.ts';
import { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { KeptCause } from '../../../proto/gen/swarm/volumes.ts';
import { auditChange } from '../../admission/audit.ts';
import { type ControlContext, requireObject } from '../../admission/write.ts';
import { raiseRequiredLevel, supportsLevel } from '../../model/nodes/cluster-level.ts';
import { coverAllCopies } from '../../model/volumes/access.ts';
import { CLAIMS_FEATURE_LEVEL } from '../../model/volumes/claim-lifecycle.ts';
import { claimId, restamp } from '../../model/volumes/claims.ts';
import { overruleUnheardNodes } from '../../model/volumes/copies/lineage.ts';
import { replacingHome } from '../../model/volumes/copies/replaced-home.ts';
import {
  copyState,
  highestGeneration,
  isOnLostNode,
  isRewound,
} from '../../model/volumes/copy-state.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import type { WriteTx } from '../../store/types.ts';
import { requireIdle } from '../holds/checks.ts';
import { makeCurrent } from './adopt.ts';

/** Lets services find a copy that was restored from a backup. Idempotent. */
export async function claimRestoredVolume(
  context: ControlContext,
  request: RestoredVolumeRequest,
): Promise<RestoredVolumeResponse> {
  let response: RestoredVolumeResponse = { owners: [], elsewhere: [] };
  await context.store.update((tx) => {
    auditChange(context, tx);
    response = replacingHome(tx, request, () => claimRestored(tx, request));
    if (response.elsewhere.length === 0)
      overruleUnheardNodes(tx, claimId(request.nodeId, request.volume));
  });
  return response;
}

/** The copy takes the owners of a lost one. A copy on a live node keeps its own: its data is newer. */
function claimRestored(
  tx: WriteTx,
  { volume, nodeId }: RestoredVolumeRequest,
): RestoredVolumeResponse {
  requireObject(tx, 'node', nodeId);
  if (!supportsLevel(tx, CLAIMS_FEATURE_LEVEL)) {
    const message = `volume claims require feature level ${CLAIMS_FEATURE_LEVEL} on all managers`;
    throw new SwarmError('SWM_FAILED_PRECONDITION', message);
  }
  raiseRequiredLevel(tx, CLAIMS_FEATURE_LEVEL);
  const claim = markRestored(tx, { volume, nodeId });
  if (claim.owners.length > 0) return { owners: claim.owners, elsewhere: [] };
  const owned = tx.find('claim', { volume }).filter(({ owners }) => owners.length > 0);
  const [lost, ...alsoLost] = owned.filter(
    (other) => isOnLostNode(tx, other) || copyState(other) === 'missing',
  );
  if (!lost || alsoLost.length > 0) {
    return { owners: [], elsewhere: owned.map((other) => claimName(tx, other)) };
  }
  requireIdle(tx, lost);
  makeCurrent(tx, claim, lost, KeptCause.IMPORT);
  return { owners: lost.owners, elsewhere: [] };
}

/** Makes the copy usable by its owners, and the choice of slots that have none. */
export function markRestored(tx: WriteTx, { volume, nodeId }: RestoredVolumeRequest): VolumeClaim {
  const id = claimId(nodeId, volume);
  const stored = tx.get('claim', id);
  const claim = {
    ...(stored ?? VolumeClaim.fromPartial({ id, volume, nodeId })),
    isRestored: true,
    isReplaced: false,
    isReleased: false,
  };
  if (stored) tx.update('claim', claim);
  else tx.create('claim', claim);
  // The node has raised its own generation, which may have been rewound.
  if (isRewound(claim)) restamp(tx, id, { generation: highestGeneration(claim) + 1 });
  if (
    claim.owners.length > 0 &&
    claim.stamp?.origin?.stack !== tx.get('volumeAccess', volume)?.stack
  )
    coverAllCopies(tx, volume);
  return tx.get('claim', id) ?? claim;
}
