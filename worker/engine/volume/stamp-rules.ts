// What a node may do with a copy, given its stamp.

import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { SwarmError } from '../../../common/base/errors.ts';
import { isProtected } from '../../../common/data/volume-stamp.ts';
import { TaskReason } from '../../../proto/gen/swarm/types.ts';
import { VolumeStamp_State as State, type VolumeStamp } from '../../../proto/gen/swarm/volumes.ts';
import { withReason } from '../failure-reason.ts';

/** A stamp as a node stores it. */
export interface StampEntry {
  readonly stamp: VolumeStamp;
  /** Created for a container that has not used it yet, and so not reported. */
  readonly isProvisional?: boolean | undefined;
  /** Replaces an unreadable stamp, whose users are unknown. */
  readonly isRebuilt?: boolean | undefined;
}

/** What the target of a move finds in a volume of the same name. */
export type TargetContent = 'empty' | 'unchanged-ancestor' | 'other';

export function isMoving(stamp: VolumeStamp | undefined): boolean {
  return stamp?.state === State.OUTGOING || stamp?.state === State.INCOMING;
}

export function hasPinnedUser({ users }: VolumeStamp): boolean {
  return users.some(({ isPinned }) => isPinned);
}

export function checkActive(name: string, stamp: VolumeStamp | undefined): void {
  if (!stamp || stamp.state === State.ACTIVE) return;
  const adopt = `make this copy current with "swarmctl volume adopt NODE/${name}"`;
  const cause =
    stamp.state === State.MOVED
      ? 'it was moved'
      : 'another copy superseded it, or "stack down --volumes" could not reach it';
  const message = isMoving(stamp)
    ? `volume ${name} is being moved: wait for the move to end or, if the cluster's state was restored during it, ${adopt}`
    : `volume ${name} on this node is stale, because ${cause}: use the current copy (see "swarmctl volume ls --cluster"), remove this one, or ${adopt}`;
  throw withReason(new SwarmError('SWM_FAILED_PRECONDITION', message), TaskReason.DATA_UNAVAILABLE);
}

export function checkSendable(
  name: string,
  stamp: VolumeStamp | undefined,
  transfer: string,
): void {
  if (stamp?.state !== State.OUTGOING || stamp.transfer !== transfer) checkActive(name, stamp);
}

/** Throws unless a move may overwrite the copy `own`. Only a stamped move has a `source`. */
export function checkReplaceable(
  name: string,
  own: VolumeStamp | undefined,
  source: VolumeStamp | undefined,
  content: TargetContent,
): void {
  if (content === 'empty') return;
  const isMoved = own?.state === State.MOVED;
  if (isMoved && own.id === source?.id && own.generation <= source.generation) return;
  if (content === 'unchanged-ancestor' && (!own || isMoved || own.state === State.ACTIVE)) return;
  throw new SwarmError('SWM_CONFLICT', `volume ${name} already exists, with data of its own`, {
    hint: `Back that copy up if you need it, remove it with "swarmctl volume rm NODE/${name}", and repeat the move.`,
  });
}

export function isPrunable(
  entry: StampEntry | undefined,
  labels: Readonly<Record<string, string>>,
): boolean {
  if (!entry || entry.isProvisional || entry.stamp.state === State.MOVED) return true;
  return !entry.isRebuilt && !isProtected(entry.stamp) && !(STACK_LABEL in labels);
}
