// The decisions of install.ts.

import { conflict } from '../../../common/base/errors.ts';
import { keptCopyOf } from '../../../common/data/kept-copies.ts';
import type { CopyVersion } from '../../../common/data/lineage.ts';
import {
  dataVersionOf,
  descends,
  isAsFull,
  isBehind,
  reasonToKeep,
} from '../../../common/data/lineage.ts';
import {
  type DataSize,
  KeptCause,
  type Lineage,
  KeptCopy_Reason as Reason,
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../proto/gen/swarm/volumes.ts';
import type { TargetContent } from '../volume/stamp-rules.ts';
import { checkReplaceable } from '../volume/stamp-rules.ts';
import type { StampTable, Swap } from '../volume/stamp-table.ts';
import type { VolumesApi } from '../volume/types.ts';

/** Where a staged copy comes from. */
export type CopySource =
  /** `stamp` is the sealed one, which only a stamped move has. */
  | {
      readonly kind: 'move';
      readonly stamp: VolumeStamp | undefined;
      readonly content: TargetContent;
      readonly sourceSize?: DataSize | undefined;
    }
  /** With `sharesFiles`, the volume in the way is a discarded move that started from this copy. */
  | {
      readonly kind: 'standby';
      readonly stamp: VolumeStamp;
      readonly generation: number;
      readonly sharesFiles: boolean;
    }
  | {
      readonly kind: 'backup';
      readonly lineage?: Lineage | undefined;
      readonly isArchive?: boolean;
    };

/** The state that is to take the place of a standby copy. */
export interface StandbySuccessor extends CopyVersion {
  readonly mayShrink?: boolean | undefined;
}

/** Whether the staged copy has all writes of `own`. Throws for a move onto other data, which is a mistake. */
export function isContained(
  name: string,
  own: VolumeStamp | undefined,
  source: CopySource,
): boolean {
  if (source.kind === 'backup') return false;
  if (source.kind === 'move') {
    checkReplaceable(name, own, source.stamp, source.content);
    return true;
  }
  const { id, generation } = source.stamp;
  return (
    source.sharesFiles ||
    (own?.state === State.MOVED && own.id === id && own.generation < generation)
  );
}

export function causeOf(source: CopySource): KeptCause {
  if (source.kind === 'backup') return source.isArchive ? KeptCause.IMPORT : KeptCause.RESTORE;
  return source.kind === 'move' ? KeptCause.MOVE : KeptCause.PROMOTION;
}

/** Runs `swap` with the stamp of the installed copy. */
export function stampInstalled(
  stamps: StampTable,
  name: string,
  source: CopySource,
  swap: Swap,
): Promise<void> {
  if (source.kind === 'move') return stamps.install(name, source.stamp, source.content, swap);
  if (source.kind === 'standby') return stamps.promote(name, source.stamp, source.generation, swap);
  return stamps.restore(name, swap, source.lineage);
}

/** Throws unless a snapshot of `source` may follow the `standby` copy. `own` is this node's volume. */
export function checkSuccessor(
  source: CopyVersion & { readonly name: string },
  standby: VolumeStamp | undefined,
  own: VolumeStamp | undefined,
): void {
  const { dataId, generation, lineage, name } = source;
  if (standby && standby.id !== dataId) {
    const message = `the standby copy of ${name} is of an earlier volume with that name, and may be its last copy`;
    throw conflict(
      message,
      `Get it back with "swarmctl volume promote ${name}", or discard it by turning the standby off and on.`,
    );
  }
  const isNewer = (stamp: VolumeStamp | undefined) =>
    stamp?.id === dataId && stamp.state === State.ACTIVE && stamp.generation > generation;
  if (isNewer(standby) || isNewer(own))
    throw conflict(`this node has a newer generation of volume ${name}`);
  if (lineage && standby && isBehind(source, dataVersionOf(standby)))
    throw conflict(`volume ${name} is behind its standby copy`);
}

/** Why a standby copy must become a volume before `successor` replaces it; undefined if it need not. */
export function standbyReason(
  volumes: KeptVolumes,
  standby: { readonly name: string; readonly stamp: VolumeStamp },
  successor: StandbySuccessor,
): Reason | undefined {
  const version = dataVersionOf(standby.stamp);
  // A home that runs 0.3.0 counts no snapshots, and would leave a copy behind with each update.
  const isUncounted =
    !version.lineage && !successor.lineage && version.generation === successor.generation;
  if (isUncounted && version.dataId === successor.dataId) return undefined;
  const reason = reasonToKeep(version, successor, successor.mayShrink);
  if (reason === undefined) return undefined;
  return reason === Reason.EMPTIED && hasFullerCopy(volumes, standby.name, version)
    ? undefined
    : reason;
}

type KeptVolumes = Pick<VolumesApi, 'list' | 'stampOf' | 'users'>;

/** Whether an earlier loss has left a fuller copy than `version`. A queue would otherwise leave one each time it drains. */
function hasFullerCopy(volumes: KeptVolumes, volume: string, version: CopyVersion): boolean {
  return volumes.list().some(({ name }) => {
    const stamp = volumes.stampOf(name);
    const full = stamp?.kept?.reason === Reason.EMPTIED && stamp.kept.version;
    if (!full || keptCopyOf(stamp) !== volume || volumes.users(name).length > 0) return false;
    const isEarlier = full.lineage?.snapshots !== version.lineage?.snapshots;
    return isEarlier && descends(version, full) === 'yes' && !isAsFull(version, full);
  });
}
