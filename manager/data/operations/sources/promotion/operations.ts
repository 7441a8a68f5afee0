import { roleHas } from '../../../../../common/api/access/roles.ts';
import { failedPrecondition, SwarmError } from '../../../../../common/base/errors.ts';
import { newId } from '../../../../../common/base/ids.ts';
import { LINEAGE_FEATURE_LEVEL } from '../../../../../common/data/lineage.ts';
import type { Empty } from '../../../../../proto/gen/swarm/control.ts';
import type { PromoteVolumeRequest } from '../../../../../proto/gen/swarm/protection.ts';
import { requireLevel } from '../../../../admission/feature-gate.ts';
import type { Actor } from '../../../../admission/policy/authorize.ts';
import { requireRight } from '../../../../admission/policy/refusals.ts';
import { type ControlContext, writeOnce } from '../../../../admission/write.ts';
import { countsSnapshots } from '../../../../model/volumes/copies/lineage.ts';
import { runningPromotion, standbyOf } from '../../../../model/volumes/copies/standby.ts';
import { homeOf } from '../../../../model/volumes/copies/standby-home.ts';
import { copyOwnership, volumeOwnership } from '../../../../model/volumes/ownership.ts';
import type { ReadTx } from '../../../../store/types.ts';
import type { StandbyCopier } from '../../../standby/copier.ts';
import { oldestSnapshotMs, planPromotion, promotedWith } from './plan.ts';
import { abandonPromotion, beginPromotion } from './steps.ts';

const FORCED_PROMOTION = {
  name: 'a forced promotion',
  level: LINEAGE_FEATURE_LEVEL,
  scope: 'managers',
} as const;

/** Has the live homes of a promotion measure their volumes: only that shows a loss since the last snapshot. */
export async function inspectHomes(
  read: <T>(view: (tx: ReadTx) => T) => Promise<T>,
  copier: StandbyCopier,
  volume: string,
  signal: AbortSignal,
): Promise<void> {
  const homes = await read((tx) =>
    (standbyOf(tx, volume)?.copy ? promotedWith(tx, volume) : [])
      .map((name) => homeOf(tx, name))
      .flatMap(({ state, claim }) =>
        state === 'healthy' && countsSnapshots(tx, claim.nodeId) ? claim : [],
      ),
  );
  // A home that does not answer is judged by its record.
  await Promise.allSettled(homes.map((home) => copier.inspect(home.nodeId, home.volume, signal)));
}

/** Stores a promotion for the leader to carry out, unless one is running. */
export async function promoteVolume(
  context: ControlContext,
  { volume, notBefore, force }: PromoteVolumeRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    if (runningPromotion(tx.get('protection', volume))) return volume;
    const { volumes } = planPromotion(tx, volume, force);
    if (force) {
      requireLevel(tx, FORCED_PROMOTION);
    }
    if (notBefore && oldestSnapshotMs(tx, volumes) < notBefore.getTime()) {
      const message = `the standby copy of volume ${volume} is older than the one that was confirmed`;
      throw new SwarmError('SWM_CONFLICT', message, { hint: 'Repeat the command.' });
    }
    beginPromotion(tx, { id: newId(context.random), volumes, isForced: force || undefined });
    return volume;
  });
  return {};
}

export async function cancelPromotion(
  context: ControlContext,
  { volume }: PromoteVolumeRequest,
): Promise<Empty> {
  await writeOnce(context, (tx) => {
    const promotion = runningPromotion(tx.get('protection', volume));
    if (!promotion) throw failedPrecondition(`volume ${volume} is not being promoted`);
    abandonPromotion(tx, promotion, 'it was cancelled', context.clock.now());
    return volume;
  });
  return {};
}

/** The caller's stacks must own every volume that loses writes, or is renamed because it is in the way. */
export function authorizePromotion({ tx, caller }: Actor, { volume }: PromoteVolumeRequest): void {
  // Viewers can list all volumes, so the operation's own refusal reveals nothing.
  if (!standbyOf(tx, volume) && roleHas(caller.Role, 'deploy')) return;
  const volumes =
    runningPromotion(tx.get('protection', volume))?.volumes ?? promotedWith(tx, volume);
  for (const name of volumes) {
    const ends = [homeOf(tx, name).claim?.nodeId, standbyOf(tx, name)?.copy?.nodeId];
    const copies = tx.find('claim', { volume: name }).filter(({ nodeId }) => ends.includes(nodeId));
    const owners = copies.map(({ nodeId }) => copyOwnership(tx, nodeId, name));
    for (const owner of [volumeOwnership(tx, name), ...owners])
      requireRight(caller, 'deploy', owner?.stack, `promote volume ${name}`);
  }
}
