// Which copies are kept, and what speaks against removing one, by the records.

import { createHash } from 'node:crypto';
import type { KeptCopyCause, KeptCopyObject } from '../../../common/api/data/kept-copies.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import {
  KEPT_COPIES_FEATURE_LEVEL,
  type KeptRef,
  keptCopyOf,
} from '../../../common/data/kept-copies.ts';
import { isBindName, isStale } from '../../../common/data/volume-stamp.ts';
import type { VolumeClaim } from '../../../proto/gen/swarm/objects.ts';
import {
  KeptCause,
  KeptCopy_Reason as Reason,
  VolumeStamp_State as State,
} from '../../../proto/gen/swarm/volumes.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { claimId } from '../../model/volumes/claims.ts';
import {
  hasOwnWrites,
  hasUnacceptedLoss,
  unheardNodes,
} from '../../model/volumes/copies/lineage.ts';
import { homeCopies } from '../../model/volumes/copies/snapshot-group.ts';
import { hasReported } from '../../model/volumes/copies/standby-home.ts';
import { copyState, currentCopyOf, stampOf } from '../../model/volumes/copy-state.ts';
import { isActive } from '../../model/volumes/moves.ts';
import { mayOverlap, namedMounts } from '../../model/volumes/named-mounts.ts';
import { claimName } from '../../model/volumes/resolve-claim.ts';
import type { ReadTx } from '../../store/types.ts';
import { failingService } from './failing-service.ts';

const OVERRIDE = 'To remove it anyway, an admin runs:';

/** A stale copy, or a volume `NAME.replaced-ID`. */
export interface KeptRecord extends KeptRef {
  /** As in the API. */
  readonly id: string;
  readonly claim: VolumeClaim;
  /** Of which it is a copy. */
  readonly volume: string;
}

export function keptRecord(tx: ReadTx, claim: VolumeClaim | undefined): KeptRecord | undefined {
  const stamp = claim && stampOf(claim);
  if (!stamp || stamp.isRemote || claim.isMissing || isBindName(claim.volume)) return undefined;
  const volume = isStale(stamp) ? claim.volume : stamp.kept?.volume;
  if (!volume || !tx.get('node', claim.nodeId)) return undefined;
  const id = idOf(claim.id, stamp.id, stamp.generation, stamp.state);
  return { id, claim, name: claim.volume, stamp, volume };
}

export function keptRecords(tx: ReadTx): KeptRecord[] {
  return [...tx.all('claim')].flatMap((claim) => keptRecord(tx, claim) ?? []);
}

export function refOf({ name, stamp }: KeptRecord): KeptRef {
  return { name, stamp };
}

/** The copy that tasks use in its place. Of a per-node volume, another node's data is not that. */
export function liveCopyOf(
  tx: ReadTx,
  { claim, stamp, volume }: KeptRecord,
): VolumeClaim | undefined {
  if (isStale(stamp)) return currentCopyOf(tx, claim);
  const homes = homeCopies(tx, volume);
  const own = tx.get('claim', claimId(claim.nodeId, volume));
  return (
    homes.find((home) => stampOf(home)?.id === stamp.kept?.version?.dataId) ??
    homes.find(({ id }) => id === own?.id) ??
    (homes.length === 1 ? homes[0] : undefined)
  );
}

/** Why a node cannot be asked about its copies. */
export function nodeProblem(tx: ReadTx, nodeId: string): string | undefined {
  if (!hasReported(tx, nodeId)) return `node ${nodeName(tx, nodeId)} is unreachable`;
  const level = levelOf(tx.get('node', nodeId)?.description) ?? 0;
  if (level < KEPT_COPIES_FEATURE_LEVEL)
    return `node ${nodeName(tx, nodeId)} runs an earlier release`;
  return undefined;
}

export type KeptMounts = readonly { readonly key: string; readonly service: string }[];

/** The mounts that may name a replaced copy. Visits all services, so call it once for all copies. */
export function keptMounts(tx: ReadTx): KeptMounts {
  // A template such as `db-{{.Task.Slot}}` overlaps the names of its volumes' kept copies, but never yields one.
  return [...tx.all('service')].flatMap(({ spec }) =>
    namedMounts(spec)
      .filter(({ key }) => key.includes('.replaced-'))
      .map(({ key }) => ({ key, service: nameOf(spec) })),
  );
}

/** Why the copy itself is not at the cluster's disposal. */
export function copyProblem(
  tx: ReadTx,
  { claim, name, stamp }: KeptRecord,
  mounts: KeptMounts,
): string | undefined {
  const problem = nodeProblem(tx, claim.nodeId);
  if (problem) return problem;
  if (claim.desiredStamp || isBusy(tx, claim)) return 'an operation on it is under way';
  if (isStale(stamp)) return undefined;
  const mount = mounts.find(({ key }) => mayOverlap(key, name));
  if (mount) return `service ${mount.service} mounts it`;
  if (!keptCopyOf(stamp) || claim.owners.length > 0)
    return withOverride(tx, claim, 'a service has used it');
  return tx.get('protection', name) && withOverride(tx, claim, 'it has a standby or backup policy');
}

/** Adds the command that removes the copy, for a reason that does not end by itself. */
export function withOverride(tx: ReadTx, claim: VolumeClaim, reason: string): string {
  return `${reason}. ${OVERRIDE} swarmctl volume rm ${claimName(tx, claim)}`;
}

/** Why the copy may be needed to get its volume back. Without `now`, any running task counts as steady. */
export function liveProblem(
  tx: ReadTx,
  record: KeptRecord,
  now: number = Infinity,
): string | undefined {
  const live = liveCopyOf(tx, record);
  if (!live?.stamp)
    return withOverride(tx, record.claim, `volume ${record.volume} has no live copy`);
  const name = `the live copy ${claimName(tx, live)}`;
  const problem = nodeProblem(tx, live.nodeId);
  if (problem) return `${name} cannot be checked: ${problem}`;
  if (copyState(live) !== 'current') return `${name} is ${copyState(live)}`;
  if (isBusy(tx, live)) return `an operation on ${name} is under way`;
  if (unheardNodes(tx, live).length > 0) return `${name} may be outdated`;
  if (hasUnacceptedLoss(tx, live)) return `${name} was emptied: see "swarmctl why"`;
  const service = failingService(tx, live, now);
  return service && withOverride(tx, record.claim, `service ${service} has failed with ${name}`);
}

/** `sinceMs` is the node's answer, for a copy whose stamp has no time. */
export function describeKept(tx: ReadTx, record: KeptRecord, sinceMs?: number): KeptCopyObject {
  const { claim, id, name, stamp, volume } = record;
  const live = liveCopyOf(tx, record);
  const recordedMs = isStale(stamp) ? undefined : stamp.kept?.keptAtMs;
  const keptAt = [recordedMs, sinceMs, claim.meta?.updatedAt].map((time) => new Date(time ?? NaN));
  return {
    ID: id,
    Name: name,
    Node: { ID: claim.nodeId, Name: nodeName(tx, claim.nodeId) },
    Volume: volume,
    Live: live && claimName(tx, live),
    Cause: causeOf(record),
    KeptAt: (keptAt.find((time) => time.getTime() >= 0) ?? new Date(0)).toISOString(),
    MayHaveUniqueWrites:
      !live || !isStale(stamp) || hasOwnWrites({ ...claim, isReleased: false }, live),
  };
}

/** Standby copies of volumes that no node has. They are no volumes, so only their policy removes them. */
export function orphanedStandbys(tx: ReadTx): KeptCopyObject[] {
  return [...tx.all('protection')].flatMap(({ id, standby }) => {
    const copy = standby?.copy;
    const homes = homeCopies(tx, id);
    if (!copy || homes.some(({ nodeId }) => tx.get('node', nodeId))) return [];
    const commands = [
      ...homes.map((home) => `swarmctl volume release ${claimName(tx, home)}`),
      `swarmctl volume update --no-standby ${id}`,
    ];
    return {
      ID: idOf(copy.nodeId, id),
      Name: id,
      Node: { ID: copy.nodeId, Name: nodeName(tx, copy.nodeId) },
      Volume: id,
      Cause: 'standby',
      KeptAt: (copy.takenAt ?? new Date(0)).toISOString(),
      Size: copy.bytes,
      MayHaveUniqueWrites: true,
      Spared: `it is the standby copy of a lost volume. ${OVERRIDE} ${commands.join(' && ')}`,
    };
  });
}

function causeOf({ claim, stamp }: KeptRecord): KeptCopyCause {
  const named = (cause: KeptCause | undefined) =>
    cause ? (KeptCause[cause]?.toLowerCase() as KeptCopyCause | undefined) : undefined;
  if (stamp.state === State.MOVED) return 'move';
  if (stamp.state === State.SUPERSEDED) return named(claim.supersededBy) ?? 'superseded';
  return stamp.kept?.reason === Reason.EMPTIED
    ? 'emptied'
    : (named(stamp.kept?.cause) ?? 'replaced');
}

function isBusy(tx: ReadTx, { id, volume }: VolumeClaim): boolean {
  return tx.get('hold', id) !== undefined || tx.find('move', { volume }).some(isActive);
}

function idOf(...parts: readonly (string | number)[]): string {
  return createHash('sha256').update(parts.join('\0')).digest('hex').slice(0, 32);
}
