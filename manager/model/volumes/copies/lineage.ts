// What a home's lineage says about its standby copy and its backups. See docs/internals/volumes.md#lineage.

import { levelOf } from '../../../../common/cluster/feature-level.ts';
import type { CopyVersion } from '../../../../common/data/lineage.ts';
import {
  dataVersionOf,
  descends,
  isBehind,
  LINEAGE_FEATURE_LEVEL,
  wasEmptiedSince,
} from '../../../../common/data/lineage.ts';
import type { Node, VolumeClaim } from '../../../../proto/gen/swarm/objects.ts';
import {
  type DataVersion,
  type KeptCopy,
  KeptCopy_Reason as Reason,
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../../proto/gen/swarm/volumes.ts';
import type { ReadTx, WriteTx } from '../../../store/types.ts';
import { raiseRequiredLevel, supportsLevel } from '../../nodes/cluster-level.ts';
import { restamp, updateClaim } from '../claims.ts';
import { highestGeneration, stampOf } from '../copy-state.ts';
import { claimName } from '../resolve-claim.ts';

/** More than the moves, promotions and restores that a restored store can plausibly have missed. */
export const UNHEARD_GENERATIONS = 1_000;

/** Whether this transaction may store lineages, which an older manager would drop. */
export function storesLineage(tx: WriteTx): boolean {
  if (!supportsLevel(tx, LINEAGE_FEATURE_LEVEL)) return false;
  raiseRequiredLevel(tx, LINEAGE_FEATURE_LEVEL);
  return true;
}

export function countsSnapshots(tx: ReadTx, nodeId: string): boolean {
  return (levelOf(tx.get('node', nodeId)?.description) ?? 0) >= LINEAGE_FEATURE_LEVEL;
}

/** What a record is to expect after the node `nodeId` has reported `stamp`. Undefined unless that is a step back. */
export function expectedAfter(
  tx: WriteTx,
  { expected, stamp: former }: VolumeClaim,
  nodeId: string,
  stamp: VolumeStamp,
): DataVersion | undefined {
  const wasHome = former?.state === State.ACTIVE || former?.state === State.OUTGOING;
  const known = [expected, wasHome ? dataVersionOf(former) : undefined].find(
    (one) => one && isBehind(dataVersionOf(stamp), one),
  );
  // A node that was downgraded reports no lineage.
  return known && countsSnapshots(tx, nodeId) && storesLineage(tx) ? known : undefined;
}

export function mayShrink(tx: ReadTx, volume: string): boolean {
  const { assigned, declared } = tx.get('protection', volume) ?? {};
  return Boolean(assigned?.snapshot?.mayShrink || declared?.snapshot?.mayShrink);
}

/** Whether the home has lost most of its files or bytes since `copy`, and no policy says that it may. */
export function isEmptiedSince(
  tx: ReadTx,
  home: VolumeClaim,
  copy: CopyVersion | undefined,
): boolean {
  const stamp = stampOf(home);
  return (
    Boolean(stamp && copy && wasEmptiedSince(dataVersionOf(stamp), copy)) &&
    !mayShrink(tx, home.volume)
  );
}

/** Whether a user has adopted the home since it was last emptied. */
export function isLossAccepted(tx: ReadTx, { volume, stamp }: VolumeClaim): boolean {
  return stamp?.lineage?.lastFull === tx.get('protection', volume)?.acceptedLoss;
}

/** The volumes `NAME.replaced-ID` of a volume, unless a service has put them to use. */
export function keptVolumesOf(tx: ReadTx, volume: string): VolumeClaim[] {
  return tx
    .find('claim', { keptOf: volume })
    .filter(
      ({ owners, isReleased, nodeId }) =>
        owners.length === 0 && !isReleased && tx.get('node', nodeId),
    );
}

/** Those of them that are full copies of what `home` has lost, newest first. */
export function fullVolumesOf(tx: ReadTx, home: VolumeClaim): VolumeClaim[] {
  const count = ({ stamp }: VolumeClaim) => stamp?.kept?.version?.lineage?.snapshots ?? 0;
  return keptVolumesOf(tx, home.volume)
    .filter(
      ({ stamp }) =>
        stamp?.kept?.reason === Reason.EMPTIED && isEmptiedSince(tx, home, stamp.kept.version),
    )
    .sort((a, b) => count(b) - count(a));
}

/** The last full backup of what `home` has lost. */
export function fullBackupOf(tx: ReadTx, home: VolumeClaim): KeptCopy | undefined {
  const { kept = [], last } = tx.get('protection', home.volume)?.backups ?? {};
  return [...kept.filter(({ reason }) => reason === Reason.EMPTIED), last].find((one) =>
    isEmptiedSince(tx, home, one?.version),
  );
}

/** Whether `home` was emptied, a full copy exists, and no user has accepted the loss. */
export function hasUnacceptedLoss(tx: ReadTx, home: VolumeClaim): boolean {
  const { standby } = tx.get('protection', home.volume) ?? {};
  if (isLossAccepted(tx, home)) return false;
  return (
    fullVolumesOf(tx, home).length > 0 ||
    isEmptiedSince(tx, home, standby?.copy) ||
    fullBackupOf(tx, home) !== undefined
  );
}

/** Whether a superseded copy has writes that `current` may lack. Until its node has looked, it may. */
export function hasOwnWrites(claim: VolumeClaim, current: VolumeClaim): boolean {
  const [stamp, successor] = [stampOf(claim), stampOf(current)];
  if (stamp?.state !== State.SUPERSEDED || !successor || claim.isReleased || claim.isMissing)
    return false;
  const { lastWriteMs = Infinity, lineage } = stamp;
  return (
    lastWriteMs > (lineage?.takenAtMs ?? 0) ||
    descends(dataVersionOf(successor), dataVersionOf(stamp)) !== 'yes'
  );
}

/** The nodes that may have promoted or restored the volume since the state that the store was restored to. */
export function unheardNodes(tx: ReadTx, { volume, stamp, isVerified }: VolumeClaim): Node[] {
  if (isVerified || !stamp || !(stamp.lineage || tx.get('protection', volume))) return [];
  return [...tx.all('node')].filter(({ predatesRestore }) => predatesRestore);
}

/** A user has chosen this copy. It outranks what those nodes may yet report, or they would undo the choice. */
export function overruleUnheardNodes(tx: WriteTx, id: string): void {
  const claim = tx.get('claim', id);
  if (!claim || unheardNodes(tx, claim).length === 0 || !storesLineage(tx)) return;
  updateClaim(tx, id, { isVerified: true });
  restamp(tx, id, { generation: highestGeneration(claim) + UNHEARD_GENERATIONS });
}

/** The command that puts the files of a kept volume back. */
export function importCommand(tx: ReadTx, kept: VolumeClaim, home: VolumeClaim): string {
  return `swarmctl volume export ${claimName(tx, kept)} | swarmctl volume import --force --stop ${claimName(tx, home)}`;
}
