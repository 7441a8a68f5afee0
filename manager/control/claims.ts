import type { Empty, ReleaseVolumeRequest } from '../../proto/gen/swarm/control.ts';
import { claimId, disown } from '../store/claims.ts';
import { type ControlContext, requireObject, writeOnce } from './control-context.ts';

/** Gives up the data of a volume on a node: its slots may start elsewhere, with an empty volume. */
export async function releaseVolume(
  context: ControlContext,
  { volume, nodeId }: ReleaseVolumeRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const claim = requireObject(tx, 'claim', claimId(nodeId, volume));
    disown(tx, claim, claim.owners);
    return claim.id;
  });
  return {};
}
