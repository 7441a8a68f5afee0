// Brings a copy's record in line with the stamps of all copies of its data. Every step is idempotent.

import { createHash } from 'node:crypto';
import { isSameVersion, isStale } from '../../../common/data/volume-stamp.ts';
import { VolumeMove_Phase as Phase, type VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import {
  KeptCause,
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { createdAt } from '../meta.ts';
import { isDown } from '../nodes/nodes.ts';
import { isConfirmed } from './claim-lifecycle.ts';
import {
  claimVolume,
  handOver,
  includesOwner,
  markSuperseded,
  ownedCopy,
  restamp,
  updateClaim,
  useOf,
  without,
} from './claims.ts';
import { expectedAfter } from './copies/lineage.ts';
import { runningPromotion } from './copies/standby.ts';
import {
  copyState,
  currentCopyOf,
  generationsOf,
  isOnLostNode,
  pinnedUsers,
  stampOf,
} from './copy-state.ts';
import { learnFromStamp } from './learned-mounts.ts';
import { isActive, moveOfTransfer } from './moves.ts';

/** A machine that joins again is marked down under its old node ID within this time. */
const REJOIN_WINDOW_MS = 180_000;
/** Keeps a transaction within its limit of changes. The keeper continues with the rest. */
const RELATED_MAX = 20;

type Step = (tx: WriteTx, claim: VolumeClaim, now: number) => void;

const STEPS: readonly Step[] = [
  resolveDuplicate,
  settleTransfer,
  supersede,
  followData,
  resolveUnstamped,
  bindUsers,
  recordUse,
  learnFromStamp,
];

/** The record and the others of its data, in one transaction, so that no task is placed in between. */
export function reconcileData(tx: WriteTx, id: string, now: number): void {
  const ids = [id, ...relatedIds(tx, id).slice(0, RELATED_MAX)];
  for (const step of STEPS) {
    for (const each of ids) {
      const claim = tx.get('claim', each);
      if (claim?.stamp) step(tx, claim, now);
    }
  }
}

/** The other records that have or had the same data ID. */
export function relatedIds(tx: ReadTx, id: string): string[] {
  const claim = tx.get('claim', id);
  if (!claim?.stamp) return [];
  const related = [...tx.find('claim', { dataId: claim.stamp.id }), ...generationsOf(tx, claim)];
  return [...new Set(related.map((other) => other.id))].filter((other) => other !== id);
}

/** The same stamp under two node IDs is a machine that joined again, or else a cloned disk. */
function resolveDuplicate(tx: WriteTx, claim: VolumeClaim, now: number): void {
  const { stamp, volume } = claim;
  if (!stamp || claim.isMissing || stampOf(claim)?.id !== stamp.id) return;
  const twins = tx
    .find('claim', { dataId: stamp.id })
    .filter((other) => other.id !== claim.id && other.volume === volume)
    .filter((other) => [other.stamp, other.desiredStamp].some((one) => isSameCopy(one, stamp)));
  const isRecent = now - createdAt(claim) <= REJOIN_WINDOW_MS;
  const isGone = (one: VolumeClaim) => one.isMissing || isOnLostNode(tx, one);
  const former = isRecent && !isGone(claim) ? twins.find(isGone) : undefined;
  if (former) {
    handOver(tx, former, claim);
    const expected = expectedAfter(tx, former, claim.nodeId, stamp);
    if (expected) updateClaim(tx, claim.id, { expected });
    const { desiredStamp } = former;
    if (desiredStamp && isSameVersion(former.stamp, stamp)) restamp(tx, claim.id, desiredStamp);
    tx.remove('claim', former.id);
  } else if (!isRecent && stamp.state === State.ACTIVE) {
    if (!twins.some((other) => createdAt(other) < createdAt(claim))) return;
    const id = createHash('sha256').update(`${stamp.id}/${claim.nodeId}`).digest('hex');
    restamp(tx, claim.id, { id: id.slice(0, stamp.id.length) });
  }
}

/** A restored store may have missed the start or the failure of a move, which keep the generation. */
function isSameCopy(recorded: VolumeStamp | undefined, reported: VolumeStamp): boolean {
  if (recorded?.id !== reported.id || recorded.generation !== reported.generation) return false;
  const isHome = ({ state }: VolumeStamp) => state === State.ACTIVE || state === State.OUTGOING;
  return isSameVersion(recorded, reported) || (isHome(recorded) && isHome(reported));
}

/** Ends the state that a move left, once the store or the other copy's stamp proves the outcome. */
function settleTransfer(tx: WriteTx, claim: VolumeClaim): void {
  const stamp = stampOf(claim);
  if (!stamp || copyState(claim) !== 'moving') return;
  const move = moveOfTransfer(tx, claim.volume, stamp.transfer);
  if (move && isActive(move)) return;
  const others = generationsOf(tx, claim)
    .filter(({ nodeId, isMissing }) => !isMissing && !tx.get('node', nodeId)?.volumesUnreported)
    .flatMap((other) => (other.desiredStamp ? [] : (other.stamp ?? [])));
  const hasPeer = (state: State) =>
    others.some((other) => other.state === state && other.transfer === stamp.transfer);
  const activate = () => restamp(tx, claim.id, { state: State.ACTIVE, transfer: '' });
  if (stamp.state === State.OUTGOING) {
    // A restored store may have abandoned a move that had completed, which only the target can tell.
    const target = move && tx.get('node', move.toNodeId);
    const isAwaited = target?.predatesRestore || (target?.volumesUnreported && !isDown(target));
    const hasFailed = move && move.phase !== Phase.COMPLETED && !isAwaited;
    if (hasFailed || hasPeer(State.INCOMING)) activate();
  } else if (hasPeer(State.MOVED)) activate();
  else if (!move?.needsCleanup && others.some(({ state }) => state === State.ACTIVE)) {
    // Generation 0, or this abandoned copy would outrank its source.
    restamp(tx, claim.id, { state: State.MOVED, generation: 0, transfer: '' });
  }
}

/** The highest generation is current. An incoming copy does not count before its move has completed. */
function supersede(tx: WriteTx, claim: VolumeClaim): void {
  const stamp = stampOf(claim);
  if (!stamp || isStale(stamp) || stamp.state === State.INCOMING) return;
  const outranks = (other: VolumeStamp | undefined) =>
    other !== undefined && other.state !== State.INCOMING && other.generation > stamp.generation;
  if (generationsOf(tx, claim).map(stampOf).some(outranks)) {
    const promotion = runningPromotion(tx.get('protection', claim.volume));
    markSuperseded(tx, claim.id, promotion && KeptCause.PROMOTION);
  }
}

function followData(tx: WriteTx, claim: VolumeClaim): void {
  const stamp = stampOf(claim);
  if (!stamp || !isStale(stamp) || claim.isReplaced || claim.owners.length === 0) return;
  const current = currentCopyOf(tx, claim);
  if (current) handOver(tx, claim, current);
}

/** A node was lost, or a backup taken, before a new volume was reported: only its users identify it. */
function resolveUnstamped(tx: WriteTx, claim: VolumeClaim): void {
  if (claim.isReleased || currentCopyOf(tx, claim)?.id !== claim.id) return;
  for (const user of without(pinnedUsers(claim), claim.owners)) {
    const former = ownedCopy(tx, claim.volume, user);
    if (!former || former.stamp) continue;
    // A confirmed owner without a stamp has real data, on a node of an earlier release.
    if (former.owners.some((owner) => isConfirmed(former, owner))) continue;
    claimVolume(tx, claim, former.owners);
    tx.remove('claim', former.id);
  }
}

/** The disk remembers slots that a restored store does not know, and those of new image volumes. */
function bindUsers(tx: WriteTx, claim: VolumeClaim): void {
  const { stamp, volume, formerOwners, owners } = claim;
  if (!stamp || stamp.isRemote || claim.isReleased || copyState(claim) !== 'current') return;
  const unbound = stamp.users
    .filter((user) => user.isPinned || (stamp.target !== '' && user.slot > 0))
    .filter((user) => !includesOwner(owners, user) && !includesOwner(formerOwners, user))
    .filter((user) => !ownedCopy(tx, volume, user))
    .map(({ service, slot }) => ({ service, slot }));
  if (unbound.length > 0) claimVolume(tx, claim, unbound);
}

/** Only the store knows who used a volume before it had a stamp, and a prune outside the swarm must too. */
function recordUse(tx: WriteTx, claim: VolumeClaim): void {
  if (stampOf(claim)?.users.length !== 0 || copyState(claim) !== 'current') return;
  const owner = claim.owners.find((one) => isConfirmed(claim, one));
  const user = owner ?? claim.formerOwners[0];
  if (!user) return;
  const isPinned = user === owner && useOf(tx, user, claim.volume)?.volume.policy !== 'prefer';
  restamp(tx, claim.id, { users: [{ ...user, isPinned }] });
}
