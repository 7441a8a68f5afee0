// Which kept copy may go in favour of which, if their files prove to be the same.

import { KEPT_COPIES_FEATURE_LEVEL, keptCopyOf } from '../../../common/data/kept-copies.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { KeptCause, KeptCopy_Reason as Reason } from '../../../proto/gen/swarm/volumes.ts';
import { supportsLevel } from '../../model/nodes/cluster-level.ts';
import { keptVolumesOf } from '../../model/volumes/copies/lineage.ts';
import { copyOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';
import { copyProblem, type KeptRecord, keptMounts, keptRecord } from './inventory.ts';

/** Whether no command has printed the copy's name, and no finding advises importing it. */
function isUnannounced({ stamp }: KeptRecord): boolean {
  return stamp.kept?.cause === KeptCause.STANDBY && stamp.kept.reason !== Reason.EMPTIED;
}

/** The copies of `volume` that may go in the background. Cheap, since every change of a node asks for them. */
export function unannouncedCopies(tx: ReadTx, volume: string): KeptRecord[] {
  return keptVolumesOf(tx, volume)
    .flatMap((claim) => keptRecord(tx, claim) ?? [])
    .filter(isUnannounced)
    .sort(byPrecedence);
}

/** The unused volumes `NAME.replaced-ID` of `volume` on nodes that are up, in the order in which they stay. */
function comparableCopies(tx: ReadTx, volume: string): KeptRecord[] {
  const mounts = keptMounts(tx);
  return keptVolumesOf(tx, volume)
    .flatMap((claim) => keptRecord(tx, claim) ?? [])
    .filter((record) => keptCopyOf(record.stamp) && !copyProblem(tx, record, mounts))
    .sort(byPrecedence);
}

/** The copies that could stand in for the one with this claim. */
export function originalsFor(tx: ReadTx, claimId: string): KeptRecord[] {
  const copy = keptRecord(tx, tx.get('claim', claimId));
  const kept = copy?.stamp.kept;
  if (!copy || !kept?.cause || kept.reason === Reason.EMPTIED || copy.stamp.lineage) return [];
  const all = supportsLevel(tx, KEPT_COPIES_FEATURE_LEVEL) ? comparableCopies(tx, copy.volume) : [];
  if (!all.some(({ id }) => id === copy.id)) return [];
  const ownerOf = ({ claim, name }: KeptRecord) => copyOwnership(tx, claim.nodeId, name)?.stack;
  // A command names its copy without a node, and a drained node may be about to leave.
  const isWellPlaced = ({ claim: { nodeId } }: KeptRecord) =>
    nodeId === copy.claim.nodeId ||
    (isUnannounced(copy) && tx.get('node', nodeId)?.spec?.availability !== Availability.DRAIN);
  return all.filter(
    (other) =>
      byPrecedence(other, copy) < 0 && ownerOf(other) === ownerOf(copy) && isWellPlaced(other),
  );
}

/** Uses only what never changes in a stamp, so that no two leaders remove each other's original. */
function byPrecedence(a: KeptRecord, b: KeptRecord): number {
  const generation = ({ stamp }: KeptRecord) => stamp.kept?.version?.generation ?? 0;
  return (
    Number(isUnannounced(a)) - Number(isUnannounced(b)) ||
    generation(a) - generation(b) ||
    Number(a.name > b.name) - Number(a.name < b.name)
  );
}
