import type { SnapshotSource } from '../../../../common/backups/snapshot.ts';
import { SwarmError } from '../../../../common/errors.ts';
import {
  VolumeStamp_State as State,
  type VolumeStamp,
} from '../../../../proto/gen/swarm/volumes.ts';

/** Throws unless a snapshot of `source` may replace the `standby` copy. `own` is this node's volume. */
export function checkSuccessor(
  { dataId, generation, name }: SnapshotSource,
  standby: VolumeStamp | undefined,
  own: VolumeStamp | undefined,
): void {
  if (standby && standby.id !== dataId) {
    const message = `the standby copy of ${name} is of an earlier volume with that name, and may be its last copy`;
    throw new SwarmError('SWM_CONFLICT', message, {
      hint: `Get it back with "swarmctl volume promote ${name}", or discard it by turning the standby off and on.`,
    });
  }
  const isNewer = (stamp: VolumeStamp | undefined) =>
    stamp?.id === dataId && stamp.state === State.ACTIVE && stamp.generation > generation;
  if (isNewer(standby) || isNewer(own)) {
    throw new SwarmError('SWM_CONFLICT', `this node has a newer generation of volume ${name}`);
  }
}

/** Whether the standby copy has all writes of `own`, the volume that its promotion replaces. */
export function isRedundant(own: VolumeStamp | undefined, standby: VolumeStamp): boolean {
  return own?.state === State.MOVED && own.id === standby.id && own.generation < standby.generation;
}
