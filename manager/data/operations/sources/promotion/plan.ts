// What a promotion would do, and whether the store allows it.

import { abbreviate } from '../../../../../common/base/abbreviate.ts';
import { failedPrecondition, SwarmError } from '../../../../../common/base/errors.ts';
import type { VolumeOwner } from '../../../../../proto/gen/swarm/objects.ts';
import type { StandbyCopy } from '../../../../../proto/gen/swarm/protection.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { isDown } from '../../../../model/nodes/nodes.ts';
import { includesOwner, ownerName, usesOf } from '../../../../model/volumes/claims.ts';
import {
  fullVolumesOf,
  importCommand,
  isEmptiedSince,
} from '../../../../model/volumes/copies/lineage.ts';
import { standbyOf } from '../../../../model/volumes/copies/standby.ts';
import { homeOf } from '../../../../model/volumes/copies/standby-home.ts';
import { slotOf } from '../../../../model/volumes/holds.ts';
import { describeData } from '../../../../model/volumes/obstacles.ts';
import { requireNoRestore } from '../../../../model/volumes/restores.ts';
import type { ReadTx } from '../../../../store/types.ts';
import { requireIdle } from '../../../holds/checks.ts';
import { heldError, holdOf, slotsUsing, tasksMounting } from '../../../holds/holds.ts';
import { relativesOf } from '../../../standby/group.ts';
import { takenAtMs } from '../../../standby/status.ts';
import { unfitness } from '../../../standby/target.ts';

const NAME_SHOWN = 200;

export interface PromotionPlan {
  readonly volumes: string[];
  readonly copy: StandbyCopy;
  /** Empty if the store knows no home. */
  readonly fromNodeId: string;
}

/** Throws a SwarmError for the user if the store rules the promotion out. */
export function planPromotion(tx: ReadTx, volume: string, isForced = false): PromotionPlan {
  const copy = standbyOf(tx, volume)?.copy;
  if (!copy) {
    const message = `volume ${abbreviate(volume, NAME_SHOWN)} has no standby copy`;
    const hint = '"swarmctl volume ls --cluster" lists the volumes and their standby copies.';
    throw new SwarmError('SWM_NOT_FOUND', message, { hint });
  }
  const volumes = promotedWith(tx, volume);
  requireLostHome(tx, volumes, isForced);
  if (isDown(tx.get('node', copy.nodeId))) {
    const message = `the standby copy of volume ${volume} is on ${nodeName(tx, copy.nodeId)}, which is down`;
    throw failedPrecondition(message, 'Start that node.');
  }
  for (const name of volumes) {
    requireNoRestore(tx, name);
    for (const claim of tx.find('claim', { volume: name })) requireIdle(tx, claim);
    requireVacant(tx, name, copy.nodeId);
  }
  return { volumes, copy, fromNodeId: homeOf(tx, volume).claim?.nodeId ?? '' };
}

/** The volumes that shared its snapshot, except those that have moved to another node since. `volume` is first. */
export function promotedWith(tx: ReadTx, volume: string): string[] {
  const [copy, home] = [standbyOf(tx, volume)?.copy, homeOf(tx, volume).claim];
  const others = relativesOf(tx, volume)
    .filter((name) => name !== volume && copy && standbyOf(tx, name)?.copy?.nodeId === copy.nodeId)
    .filter((name) => !home || homeOf(tx, name).claim?.nodeId === home.nodeId);
  return [volume, ...others.sort()];
}

export function oldestSnapshotMs(tx: ReadTx, volumes: readonly string[]): number {
  return Math.min(...volumes.map((name) => takenAtMs(standbyOf(tx, name)?.copy)));
}

/** What has happened to the home; undefined if its data is in place. */
export function lossOf(tx: ReadTx, volume: string): string | undefined {
  const home = homeOf(tx, volume);
  if (home.state === 'lost') return home.problem;
  if (home.state !== 'healthy' || !isEmptiedSince(tx, home.claim, standbyOf(tx, volume)?.copy))
    return undefined;
  return `volume ${volume} on ${nodeName(tx, home.claim.nodeId)} has lost most of its files`;
}

export function requireLostHome(tx: ReadTx, volumes: readonly string[], isForced = false): void {
  const homes = volumes.map((name) => homeOf(tx, name));
  if (volumes.some((name) => lossOf(tx, name))) return;
  if (isForced && homes.every(({ state }) => state === 'healthy')) return;
  const [[home], [volume]] = [homes, volumes];
  const node = nodeName(tx, home?.claim?.nodeId ?? '');
  if (home?.state !== 'unknown') {
    const [full] = home?.claim ? fullVolumesOf(tx, home.claim) : [];
    if (home?.claim && full)
      throw failedPrecondition(
        `the standby copy of volume ${volume} is from after it lost most of its files`,
        `To get them back: ${importCommand(tx, full, home.claim)}`,
      );
    const message = `volume ${volume} is intact on ${node}, and a promotion would lose its latest writes`;
    const hint = `To switch nodes without loss: swarmctl volume move ${volume}. If ${node} has just failed, wait until "swarmctl node ls" shows it as down. If its files are damaged, add --force: they are kept.`;
    throw failedPrecondition(message, hint);
  }
  if (home.problem) throw failedPrecondition(home.problem);
  const hint = 'Try again when "swarmctl node ls" shows that node as down.';
  throw failedPrecondition(`the state of volume ${volume} on ${node} is not known yet`, hint);
}

/** Throws if another slot has a volume of this name on the node. */
export function requireVacant(tx: ReadTx, volume: string, nodeId: string): void {
  const copy = { volume, nodeId };
  const hold = holdOf(tx, copy);
  if (hold) throw heldError(tx, hold);
  const [user] = [...slotsUsing(tx, copy), ...tasksMounting(tx, copy).map(slotOf)];
  if (!user || homeOf(tx, volume).claim?.nodeId === nodeId) return;
  const node = nodeName(tx, nodeId);
  const message = `node ${node} has its own volume ${volume}, which belongs to ${ownerName(user)}`;
  const hint = `Stop that task, and run: swarmctl volume release ${node}/${volume}`;
  throw failedPrecondition(message, hint);
}

/** The slots of existing services that use these volumes. */
export function slotsOfVolumes(tx: ReadTx, volumes: readonly string[]): VolumeOwner[] {
  const claims = volumes.flatMap((name) => homeOf(tx, name).claim ?? []);
  const owners = claims.flatMap((claim) => usesOf(tx, claim)).map(({ owner }) => owner);
  return [...new Map(owners.map((owner) => [ownerName(owner), owner])).values()];
}

/** What would keep the services from starting. It does not prevent the promotion, which saves the data. */
export function promotionWarnings(
  tx: ReadTx,
  { volumes, copy, fromNodeId }: PromotionPlan,
): string[] {
  if (fromNodeId === copy.nodeId) return [];
  const slots = slotsOfVolumes(tx, volumes);
  const left = tx
    .find('claim', { nodeId: fromNodeId })
    .filter((claim) => !volumes.includes(claim.volume))
    .filter((claim) =>
      usesOf(tx, claim).some(
        ({ owner, volume }) => volume.policy === 'pin' && includesOwner(slots, owner),
      ),
    )
    .map(
      ({ volume }) =>
        `${describeData(volume)} is not part of this standby copy, and its tasks will wait for it`,
    );
  const misfit = unfitness(tx, { nodeId: fromNodeId, volumes, slots }, copy.nodeId);
  return misfit ? [...left, misfit] : left;
}
