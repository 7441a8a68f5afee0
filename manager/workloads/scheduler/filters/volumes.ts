import { truncatedList } from '../../../../common/base/text.ts';
import { isBindName } from '../../../../common/data/volume-stamp.ts';
import { NodeSpec_Availability as Availability } from '../../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { isDown } from '../../../model/nodes/nodes.ts';
import { describeData } from '../../../model/volumes/obstacles.ts';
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
      explain(reasonOf) {
        const [first] = pins;
        if (obstacle || !first) return obstacle;
        // A move needs both nodes, so a lost one is the first problem.
        const lost = pins.find(({ node }) => isDown(node));
        if (lost)
          return unavailableData(
            lost,
            pins.filter(({ nodeId }) => nodeId === lost.nodeId),
            reasonOf,
          );
        const other = pins.find(({ nodeId }) => nodeId !== first.nodeId);
        return other ? splitData(first, other) : unavailableData(first, pins, reasonOf);
      },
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

function splitData(one: Pin, other: Pin): string {
  const [a, b] = isBindName(other.volume) ? [other, one] : [one, other];
  const places = `${describeData(a.volume)} is on ${a.nodeName}, but ${describeData(b.volume)} is on ${b.nodeName}`;
  const remedy = isBindName(b.volume)
    ? 'mount only one'
    : `run "swarmctl volume move ${nameOf(b)} --to ${a.nodeName}"`;
  return `${places}: ${remedy}, ${orRelease([b])}`;
}

function unavailableData(
  pin: Pin,
  all: readonly Pin[],
  reasonOf: (nodeId: string) => string | undefined,
): string | undefined {
  const problem = problemOf(pin, reasonOf(pin.nodeId));
  // A node that is not ready may only be rebooting. Findings offer a release once that is unlikely.
  const release =
    pin.node && pin.node.status?.state !== NodeState.READY ? '' : `, ${orRelease(all)}`;
  const others = all.filter((other) => other !== pin).map(({ volume }) => describeData(volume));
  const list = truncatedList(others, VOLUMES_SHOWN);
  const rest = `${release}${list && `; the task also needs ${list} from there`}`;
  return problem && `${describeData(pin.volume)} is on ${pin.nodeName}, which ${problem}${rest}`;
}

/** The node's problem and its remedy. Undefined if it can run the task. */
function problemOf(pin: Pin, reason: string | undefined): string | undefined {
  const { node, nodeName, recovery } = pin;
  if (!node)
    return `was removed from the swarm: join that machine again, or ${recovery ?? 'restore the volume from a backup'}`;
  if (isDown(node))
    return `is down: start the node${recovery ? `, or if it is lost, give up its latest writes and ${recovery}` : ''}`;
  if (node.status?.state !== NodeState.READY) return 'is not connected: wait for the node';
  const move = isBindName(pin.volume)
    ? ''
    : `, or run "swarmctl volume move ${nameOf(pin)} --to NODE"`;
  const availability = node.spec?.availability ?? Availability.ACTIVE;
  if (availability === Availability.ACTIVE) {
    return reason && `cannot run the task (${reason}): fix that${move}`;
  }
  const state = availability === Availability.DRAIN ? 'drained' : 'paused';
  return `is ${state}: run "swarmctl node update --availability active ${nodeName}"${move}`;
}

function orRelease(pins: readonly Pin[]): string {
  return `or give up the data with "swarmctl volume release ${pins.map(nameOf).join(' ')}"`;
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
