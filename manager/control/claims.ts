import { SwarmError } from '../../common/errors.ts';
import type { Empty, ReleaseVolumeRequest } from '../../proto/gen/swarm/control.ts';
import type { VolumeClaim } from '../../proto/gen/swarm/objects.ts';
import { isLive } from '../store/claim-lifecycle.ts';
import { claimId, disown, tasksUsing } from '../store/claims.ts';
import { claimName } from '../store/resolve-claim.ts';
import { taskName } from '../store/task-name.ts';
import type { ReadTx } from '../store/types.ts';
import { requireIdle } from '../volumes/move-plan.ts';
import { type ControlContext, requireObject, writeOnce } from './control-context.ts';

/** Gives up the data of a volume on a node: its slots may start elsewhere, with an empty volume. */
export async function releaseVolume(
  context: ControlContext,
  { volume, nodeId }: ReleaseVolumeRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const claim = requireObject(tx, 'claim', claimId(nodeId, volume));
    requireIdle(tx, claim);
    refuseInUse(tx, claim);
    disown(tx, claim, claim.owners);
    return claim.id;
  });
  return {};
}

/** A live task would go on writing data that no claim covers. */
function refuseInUse(tx: ReadTx, claim: VolumeClaim): void {
  const task = tasksUsing(tx, claim).find(isLive);
  if (!task) return;
  throw new SwarmError(
    'SWM_CONFLICT',
    `volume ${claimName(tx, claim)} is in use by task ${taskName(task)}`,
    { hint: 'Scale its service to 0 first. To keep the data, use "swarmctl volume move".' },
  );
}
