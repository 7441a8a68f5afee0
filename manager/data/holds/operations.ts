import { SwarmError } from '../../../common/base/errors.ts';
import type { Empty, VolumeHoldRequest } from '../../../proto/gen/swarm/control.ts';
import { admitFeatures } from '../../admission/feature-gate.ts';
import { type ControlContext, writeOnce } from '../../admission/write.ts';
import { requireIdle, requireUp } from './checks.ts';
import { copyName, createHold, holdOf, releaseHold } from './holds.ts';

/** Stops the tasks of a volume, until the hold is released or its lease expires. */
export async function acquireVolumeHold(
  context: ControlContext,
  request: VolumeHoldRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    requireUp(tx, request.nodeId);
    requireIdle(tx, request);
    const hold = createHold(tx, { ...request, isLeased: true });
    admitFeatures(tx, 'hold', { before: undefined, after: hold });
    return hold.id;
  });
  return {};
}

/** Throws SWM_NOT_FOUND once the lease has expired. */
export async function renewVolumeHold(
  { store }: ControlContext,
  request: VolumeHoldRequest,
): Promise<Empty> {
  await store.update((tx) => {
    const hold = holdOf(tx, request);
    if (hold?.holder !== request.holder) {
      throw new SwarmError('SWM_NOT_FOUND', `the hold on volume ${copyName(tx, request)} expired`);
    }
    tx.update('hold', { ...hold });
  });
  return {};
}

export async function releaseVolumeHold(
  { store }: ControlContext,
  request: VolumeHoldRequest,
): Promise<Empty> {
  await store.update((tx) => releaseHold(tx, request, request.holder));
  return {};
}
