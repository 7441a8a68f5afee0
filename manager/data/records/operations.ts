import { SwarmError } from '../../../common/base/errors.ts';
import { STAMPS_FEATURE_LEVEL } from '../../../common/data/volume-stamp.ts';
import type {
  AdoptVolumeRequest,
  AdoptVolumeResponse,
  Empty,
  ReleaseVolumeRequest,
} from '../../../proto/gen/swarm/control.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { auditChange } from '../../admission/audit.ts';
import { requireLevel } from '../../admission/feature-gate.ts';
import { type ControlContext, requireObject, writeOnce } from '../../admission/write.ts';
import { taskName } from '../../model/tasks/task-name.ts';
import { occupies } from '../../model/tasks/tasks.ts';
import { releaseOldCopies } from '../../model/volumes/claim-lifecycle.ts';
import { claimId, disown, tasksUsing, updateClaim } from '../../model/volumes/claims.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../store/types.ts';
import { requireIdle } from '../holds/checks.ts';
import { adoptCopy } from './adopt.ts';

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
    if (claim.stamp) {
      releaseOldCopies(tx, claim);
      updateClaim(tx, claim.id, {
        isReleased: true,
        isRestored: false,
        isReplaced: false,
        expected: undefined,
      });
    }
    if (claim.isMissing) tx.remove('claim', claim.id);
    return claim.id;
  });
  return {};
}

export const ADOPTION = {
  name: 'adopting a volume',
  level: STAMPS_FEATURE_LEVEL,
  scope: 'managers',
} as const;

/** Chooses the copy of a volume that services use. Idempotent. */
export function adoptVolume(
  context: ControlContext,
  { volume, nodeId }: AdoptVolumeRequest,
): Promise<AdoptVolumeResponse> {
  return context.store.update((tx) => {
    auditChange(context, tx);
    requireLevel(tx, ADOPTION);
    const chosen = () => requireObject(tx, 'claim', claimId(nodeId, volume));
    const superseded = adoptCopy(tx, chosen()).map((claim) => claimName(tx, claim));
    return { owners: chosen().owners, superseded };
  });
}

/** A live task would go on writing data that no claim covers. */
function refuseInUse(tx: ReadTx, claim: VolumeClaim): void {
  const task = tasksUsing(tx, claim).find(occupies);
  if (!task) return;
  throw new SwarmError(
    'SWM_CONFLICT',
    `volume ${claimName(tx, claim)} is in use by task ${taskName(task)}`,
    { hint: 'Scale its service to 0 first. To keep the data, use "swarmctl volume move".' },
  );
}
