import type { Advice } from '../../../../common/api/health/remedies.ts';
import { truncatedList } from '../../../../common/base/text.ts';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import { advise, alternatives } from '../../../../common/remedies/advise.ts';
import { command } from '../../../../common/remedies/commands.ts';
import { NodeSpec_Availability as Availability } from '../../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { isDown } from '../../../model/nodes/nodes.ts';
import type { DataObstacle, LastResort } from '../../../model/volumes/obstacles.ts';
import { dataObstacle, describeData } from '../../../model/volumes/obstacles.ts';
import { admitsNode, type Pin, type VolumeAffinity } from '../volume-affinity.ts';
import { checkOf, type Filter, type Mismatch, nodes } from './filter.ts';

/** The node holds the data of the task's pinned volumes, and no stale copy of any volume. */
export const volumeClaimFilter: Filter = {
  name: 'VolumeClaim',
  prepare(task, context) {
    const affinity = context.volumeAffinity(task);
    const { obstacle, pins, choices, stale } = affinity;
    if (!obstacle && pins.length + choices.length + stale.length === 0) return undefined;
    return {
      passes: ({ node }) => admitsNode(affinity, node.id),
      why: ({ node }) => mismatchOf(affinity, node.id),
      explain: (reasonOf) => obstacle ?? dataObstacleOf(affinity, reasonOf)?.text,
    };
  },
  summary: (count, mismatches) =>
    mismatches.every(({ had }) => had.startsWith(STALE))
      ? `${nodes(count)} with ${mismatches[0]?.had}`
      : `volume data not on ${nodes(count)}`,
};

const STALE = 'a stale copy';
const VOLUMES_SHOWN = 5;

function mismatchOf({ obstacle, pins, choices, stale }: VolumeAffinity, id: string): Mismatch {
  if (obstacle) return { wanted: "the task's data", had: 'no copy that is known to be current' };
  const pin = pins.find(({ nodeId }) => nodeId !== id);
  const old = stale.find(({ nodeId }) => nodeId === id);
  const volume = (pin ?? old ?? choices.find(({ nodeIds }) => !nodeIds.has(id)))?.volume ?? '';
  const wanted = `the data of ${describeData(volume)}`;
  if (pin) return { wanted, had: `none: it is on ${pin.nodeName}` };
  if (!old) return { wanted, had: 'none' };
  const remedy = old.isLastCopy
    ? `which may be the last one: "swarmctl volume adopt ${nameOf(old)}" continues from it`
    : `which "swarmctl volume rm ${volume}" there removes`;
  return { wanted, had: `${STALE}, ${remedy}` };
}

/** Why the task cannot have its data. `reasonOf` says why another filter rejects a node. */
export function dataObstacleOf(
  { obstacle, cause, pins, fitsNoNode }: VolumeAffinity,
  reasonOf?: (nodeId: string) => string | undefined,
): DataObstacle | undefined {
  const [first] = pins;
  if (obstacle || !first || fitsNoNode) return cause;
  // A move needs both nodes, so one that is not ready is the first problem.
  const lost =
    pins.find(({ node }) => isDown(node)) ??
    pins.find(({ node }) => node?.status?.state !== NodeState.READY);
  if (lost)
    return unavailableData(
      lost,
      pins.filter(({ nodeId }) => nodeId === lost.nodeId),
    );
  const other = pins.find(({ nodeId }) => nodeId !== first.nodeId);
  return other ? splitData(first, other) : unavailableData(first, pins, reasonOf?.(first.nodeId));
}

function splitData(one: Pin, other: Pin): DataObstacle {
  const [a, b] = isBindName(other.volume) ? [other, one] : [one, other];
  const places = `${describeData(a.volume)} is on ${a.nodeName}, but ${describeData(b.volume)} is on ${b.nodeName}`;
  const remedy = isBindName(b.volume)
    ? 'mount only one'
    : command('move-volume', nameOf(b), '--to', a.nodeName);
  return dataObstacle(places, alternatives([remedy, command('release-volume', nameOf(b))]));
}

/** Undefined if the node of `pin`, which has `all`, can run the task. */
function unavailableData(pin: Pin, all: readonly Pin[], reason?: string): DataObstacle | undefined {
  const { node, nodeName, recovery } = pin;
  const others = all.filter((other) => other !== pin).map(({ volume }) => describeData(volume));
  const list = truncatedList(others, VOLUMES_SHOWN);
  const which = (problem: string, remedy: Advice, lastResort?: LastResort) =>
    dataObstacle(
      `${describeData(pin.volume)} is on ${nodeName}, which ${problem}`,
      advise`${remedy}${list && `; the task also needs ${list} from there`}`,
      lastResort,
    );
  const release = command('release-volume', ...all.map(nameOf));
  if (!node)
    return which(
      'was removed from the swarm',
      alternatives([
        'join that machine again',
        recovery ?? 'restore the volume from a backup',
        release,
      ]),
    );
  if (isDown(node))
    return which('is down', advise`start the node`, {
      node,
      remedies: recovery ? [recovery, release] : [release],
    });
  if (node.status?.state !== NodeState.READY)
    return which('is not connected', advise`wait for the node`);
  const move = !isBindName(pin.volume) && command('move-volume', nameOf(pin), '--to', 'NODE');
  const availability = node.spec?.availability ?? Availability.ACTIVE;
  if (availability === Availability.ACTIVE)
    return reason
      ? which(`cannot run the task (${reason})`, alternatives(['fix that', move, release]))
      : undefined;
  const state = availability === Availability.DRAIN ? 'drained' : 'paused';
  return which(`is ${state}`, alternatives([command('activate-node', nodeName), move, release]));
}

function nameOf({ nodeName, volume }: Pin): string {
  return `${nodeName}/${volume}`;
}

/** No volume of the task is held for a move, a backup or a restore. */
export const holdFilter: Filter = {
  name: 'VolumeHold',
  prepare(task, context) {
    if (!context.mayBeHeld(task)) return undefined;
    return checkOf(({ node }) => {
      const hold = context.holdAgainst(task, node.id);
      return hold && { wanted: `volume ${hold.volume}`, had: `held for ${hold.reason}` };
    });
  },
  summary: (count) => `waiting for a volume move, backup or restore on ${nodes(count)}`,
};

/** The task's stack may use the volumes that it would get on the node. */
export const volumeOwnerFilter: Filter = {
  name: 'VolumeOwner',
  prepare(task, context) {
    const { refusalOn } = context.volumeAffinity(task);
    if (!refusalOn) return undefined;
    return checkOf(({ node }) => {
      const had = refusalOn(node.id);
      return had ? { wanted: "the stack's own or shared volumes", had } : undefined;
    });
  },
  summary: (_count, [first]) => first?.had ?? '',
};
