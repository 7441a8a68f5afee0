import { SwarmError } from '../../common/errors.ts';
import type {
  RestoredVolumeRequest,
  RestoredVolumeResponse,
} from '../../proto/gen/swarm/control.ts';
import { VolumeClaim } from '../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';
import { CLAIMS_FEATURE_LEVEL } from '../store/claim-lifecycle.ts';
import { claimId, claimVolume } from '../store/claims.ts';
import { raiseRequiredLevel, supportsLevel } from '../store/cluster-level.ts';
import { claimName } from '../store/resolve-claim.ts';
import type { ReadTx, WriteTx } from '../store/types.ts';
import { requireIdle } from '../volumes/move-plan.ts';
import { type ControlContext, requireObject } from './control-context.ts';

/** Lets services find a copy that was restored from a backup. Idempotent. */
export async function claimRestoredVolume(
  { store }: ControlContext,
  request: RestoredVolumeRequest,
): Promise<RestoredVolumeResponse> {
  let response: RestoredVolumeResponse = { owners: [], elsewhere: [] };
  await store.update((tx) => {
    response = claimRestored(tx, request);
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
  const id = claimId(nodeId, volume);
  const stored = tx.get('claim', id);
  if (stored && stored.owners.length > 0) return { owners: stored.owners, elsewhere: [] };
  const claim = {
    ...(stored ?? VolumeClaim.fromPartial({ id, volume, nodeId })),
    isRestored: true,
  };
  if (stored) tx.update('claim', claim);
  else tx.create('claim', claim);
  const owned = tx.find('claim', { volume }).filter(({ owners }) => owners.length > 0);
  const [lost, ...alsoLost] = owned.filter((other) => isLost(tx, other));
  if (!lost || alsoLost.length > 0) {
    return { owners: [], elsewhere: owned.map((other) => claimName(tx, other)) };
  }
  requireIdle(tx, lost);
  claimVolume(tx, { volume, nodeId }, lost.owners);
  return { owners: lost.owners, elsewhere: [] };
}

function isLost(tx: ReadTx, { nodeId }: VolumeClaim): boolean {
  const node = tx.get('node', nodeId);
  return !node || node.status?.state === NodeState.DOWN;
}
