import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import type { Pin } from '../volume-affinity.ts';
import { type Filter, nodes } from './filter.ts';

/** The node holds the data of the task's pinned volumes. */
export const volumeClaimFilter: Filter = {
  name: 'VolumeClaim',
  prepare(task, context) {
    const { pins } = context.volumeAffinity(task);
    const [first] = pins;
    if (!first) return undefined;
    const elsewhere = (nodeId: string) => pins.find((pin) => pin.nodeId !== nodeId);
    return {
      passes: ({ node }) => elsewhere(node.id) === undefined,
      why: ({ node }) => {
        const { volume, nodeName } = elsewhere(node.id) ?? first;
        return { wanted: `the data of volume ${volume}`, had: `none: it is on ${nodeName}` };
      },
      explain(reasonOf) {
        const other = elsewhere(first.nodeId);
        return other ? splitData(first, other) : unavailableData(first, pins, reasonOf);
      },
    };
  },
  summary: (count) => `volume data not on ${nodes(count)}`,
};

function splitData(a: Pin, b: Pin): string {
  const places = `volume ${a.volume} is on ${a.nodeName}, but volume ${b.volume} is on ${b.nodeName}`;
  return `${places}: run "swarmctl volume move ${nameOf(b)} --to ${a.nodeName}", ${orRelease([b])}`;
}

function unavailableData(
  pin: Pin,
  all: readonly Pin[],
  reasonOf: (nodeId: string) => string | undefined,
): string | undefined {
  const problem = problemOf(pin, reasonOf(pin.nodeId));
  return (
    problem && `volume ${pin.volume} is on ${pin.nodeName}, which ${problem}, ${orRelease(all)}`
  );
}

/** The node's problem and its remedy. Undefined if it can run the task. */
function problemOf(pin: Pin, reason: string | undefined): string | undefined {
  const { node, nodeName } = pin;
  if (!node) return 'was removed from the swarm: restore the volume from a backup';
  if (node.status?.state === NodeState.DOWN) return 'is down: start the node';
  if (node.status?.state !== NodeState.READY) return 'is not connected: wait for the node';
  const move = `"swarmctl volume move ${nameOf(pin)} --to NODE"`;
  const availability = node.spec?.availability ?? Availability.ACTIVE;
  if (availability === Availability.ACTIVE) {
    return reason && `cannot run the task (${reason}): fix that, or run ${move}`;
  }
  const state = availability === Availability.DRAIN ? 'drained' : 'paused';
  return `is ${state}: run "swarmctl node update --availability active ${nodeName}" or ${move}`;
}

function orRelease(pins: readonly Pin[]): string {
  return `or give up the data with "swarmctl volume release ${pins.map(nameOf).join(' ')}"`;
}

function nameOf({ nodeName, volume }: Pin): string {
  return `${nodeName}/${volume}`;
}
