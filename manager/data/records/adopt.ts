// A user's choice among the copies of a volume.

import { SwarmError } from '../../../common/base/errors.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../proto/gen/swarm/types.ts';
import { KeptCause, VolumeStamp_State as State } from '../../../proto/gen/swarm/volumes.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { occupies } from '../../model/tasks/tasks.ts';
import { coverAllCopies } from '../../model/volumes/access.ts';
import {
  claimVolume,
  disown,
  includesOwner,
  markSuperseded,
  restamp,
  tasksUsing,
  updateClaim,
  usesOf,
  without,
} from '../../model/volumes/claims.ts';
import {
  overruleUnheardNodes,
  storesLineage,
  UNHEARD_GENERATIONS,
} from '../../model/volumes/copies/lineage.ts';
import { dataIdsOf, recordProvenance } from '../../model/volumes/copies/provenance.ts';
import { replacingHome } from '../../model/volumes/copies/replaced-home.ts';
import {
  copyState,
  generationsOf,
  highestGeneration,
  isRewound,
  narrow,
  pinnedUsers,
  rivalsOf,
  stampOf,
} from '../../model/volumes/copy-state.ts';
import { slotOf } from '../../model/volumes/holds.ts';
import { firstTask } from '../../model/volumes/local-volumes.ts';
import { hasWriter, isScaledDown, mayRunAt } from '../../model/volumes/locate-volume.ts';
import { isLostData } from '../../model/volumes/lost-data.ts';
import { hasManyWriters } from '../../model/volumes/many-writers.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { requireIdle } from '../holds/checks.ts';

/** Makes `chosen` the data of the slots that want this name. Returns the copies that became stale. */
export function adoptCopy(tx: WriteTx, chosen: VolumeClaim): VolumeClaim[] {
  requireAdoptable(tx, chosen);
  const superseded = replacingHome(tx, chosen, () => adopt(tx, vacate(tx, chosen)));
  acceptAsItIs(tx, chosen);
  return superseded;
}

/** A restored store may give a pinned slot's data to another replica. That one then starts elsewhere. */
function vacate(tx: WriteTx, chosen: VolumeClaim): VolumeClaim {
  const pinned = pinnedUsers(chosen);
  const displaced = without(pinned, chosen.owners);
  const leaving = without(chosen.owners, pinned).filter(({ service }) =>
    displaced.some((one) => one.service === service),
  );
  for (const task of tasksUsing(tx, chosen).filter(occupies))
    if (includesOwner(leaving, slotOf(task)))
      tx.update('task', { ...task, desiredState: TaskState.SHUTDOWN, wasStopped: true });
  disown(tx, chosen, leaving);
  return tx.get('claim', chosen.id) ?? chosen;
}

/** Ends the wait for nodes that may have a newer copy, and the alert of a loss. */
function acceptAsItIs(tx: WriteTx, chosen: VolumeClaim): void {
  const protection = tx.get('protection', chosen.volume);
  const acceptedLoss = chosen.stamp?.lineage?.lastFull;
  overruleUnheardNodes(tx, chosen.id);
  if (protection && acceptedLoss && storesLineage(tx))
    tx.update('protection', { ...protection, acceptedLoss });
}

function adopt(tx: WriteTx, chosen: VolumeClaim): VolumeClaim[] {
  const others = () =>
    tx.find('claim', { volume: chosen.volume }).filter(({ id }) => id !== chosen.id);
  const replaced = replacedCopy(tx, chosen, others());
  for (const claim of replaced ? [chosen, replaced] : [chosen]) requireIdle(tx, claim);
  const superseded = makeCurrent(tx, chosen, replaced, KeptCause.ADOPTION);
  for (const other of others()) {
    // Readers and removed services follow the choice. Single writers keep their separate copies.
    if (hasManyWriters(tx, other)) claimVolume(tx, chosen, other.owners);
    else if (!hasWriter(tx, other) && mayFollow(tx, other, chosen)) {
      claimVolume(
        tx,
        chosen,
        other.owners.filter((one) => one.slot <= 1 || includesOwner(pinnedUsers(other), one)),
      );
    }
    if (other.isRestored) updateClaim(tx, other.id, { isRestored: false });
  }
  const adopted = tx.get('claim', chosen.id) ?? chosen;
  for (const { id, formerOwners } of rivalsOf(tx, adopted)) {
    updateClaim(tx, id, {
      formerOwners: [...formerOwners, ...without(adopted.owners, formerOwners)],
    });
  }
  return superseded;
}

/**
 * Makes `chosen` the next generation of `replaced`, so that the disks keep the decision even if the
 * store loses it. Returns the copies that became stale.
 */
export function makeCurrent(
  tx: WriteTx,
  chosen: VolumeClaim,
  replaced?: VolumeClaim,
  cause?: KeptCause,
): VolumeClaim[] {
  updateClaim(tx, chosen.id, { isRestored: true, isReleased: false, isReplaced: false });
  coverAllCopies(tx, chosen.volume);
  // A former cluster may live on, and a disk that joins it must not supersede its data.
  const origin = replaced?.stamp && !isLostData(replaced) ? replaced : chosen;
  const all = generationsOf(tx, origin);
  const older = all.filter(({ id }) => id !== chosen.id);
  const superseded = older.filter((one) => ['current', 'moving'].includes(copyState(one)));
  for (const { owners } of [...older, ...(replaced ? [replaced] : [])])
    claimVolume(tx, chosen, owners);
  const id = stampOf(origin)?.id;
  const dataIds = [chosen, ...(replaced ? [replaced] : [])].flatMap((one) => dataIdsOf(tx, one));
  const isOtherData = replaced && stampOf(replaced)?.id !== stampOf(chosen)?.id;
  if (!chosen.stamp || !id) {
    if (isOtherData) recordProvenance(tx, chosen.id, { dataIds });
    return [];
  }
  const isCurrent = stampOf(chosen)?.state === State.ACTIVE && !isRewound(chosen);
  if (!replaced && superseded.length === 0 && isCurrent) return [];
  // A copy that was moved away has a successor. If no record shows it, its node may yet report it.
  const hasUnheardSuccessor = stampOf(chosen)?.state !== State.ACTIVE && superseded.length === 0;
  const step = hasUnheardSuccessor ? UNHEARD_GENERATIONS : 1;
  const generation = step + Math.max(...all.map(highestGeneration));
  restamp(tx, chosen.id, { id, generation, state: State.ACTIVE, transfer: '' });
  if (isOtherData) recordProvenance(tx, chosen.id, { dataIds });
  for (const one of superseded) markSuperseded(tx, one.id, cause);
  return superseded;
}

/** The copy whose writers are to use `chosen` instead. Never puts them beside a writer that it has. */
function replacedCopy(
  tx: ReadTx,
  chosen: VolumeClaim,
  others: readonly VolumeClaim[],
): VolumeClaim | undefined {
  const sameData = generationsOf(tx, chosen).find(
    (one) => one.id !== chosen.id && one.owners.length > 0,
  );
  if (sameData || hasWriter(tx, chosen)) return sameData;
  const known = [...chosen.formerOwners, ...(chosen.stamp?.users ?? [])];
  const candidates = narrow(
    others.filter((one) => hasWriter(tx, one) && mayFollow(tx, one, chosen)),
    ({ owners }) => owners.some((owner) => includesOwner(known, owner)),
    (one) => usesOf(tx, one).some(({ volume }) => volume.policy === 'pin'),
  );
  const [first, second] = candidates;
  if (!first || !second) return first;
  if (candidates.every((one) => isScaledDown(tx, one))) return undefined;
  const message = `volume ${chosen.volume} has several copies with writers, such as ${claimName(tx, first)} and ${claimName(tx, second)}`;
  throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
    hint: 'Give up the one that this copy replaces with "swarmctl volume release", and constrain its service to this node.',
  });
}

function mayFollow(tx: ReadTx, from: VolumeClaim, to: VolumeClaim): boolean {
  return usesOf(tx, from).every(({ service }) => mayRunAt(tx, firstTask(service), to));
}

function requireAdoptable(tx: ReadTx, claim: VolumeClaim): void {
  const { volume, nodeId } = claim;
  const problem = !tx.get('node', nodeId)
    ? 'is on a node that was removed'
    : claim.isMissing && `is missing on ${nodeName(tx, nodeId)}`;
  if (!problem) return;
  throw new SwarmError('SWM_FAILED_PRECONDITION', `volume ${volume} ${problem}`, {
    hint: 'Choose another copy: "swarmctl volume ls --cluster" lists them.',
  });
}
