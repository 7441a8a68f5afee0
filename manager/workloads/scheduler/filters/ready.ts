import type { Node, Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import type { VolumeAffinity } from '../volume-affinity.ts';
import { type Filter, nodes } from './filter.ts';

/** The node is up and takes new tasks. */
export const readyFilter: Filter = {
  name: 'Ready',
  prepare: (task, context) => ({
    passes: ({ node }) => acceptsTask(node, task, () => context.volumeAffinity(task)),
    why: ({ node }) => ({ wanted: 'ready and active', had: describe(node) }),
  }),
  summary: (count) => `${nodes(count)} not available for new tasks`,
};

export function acceptsTask(node: Node, task: Task, affinity: () => VolumeAffinity): boolean {
  const { id, status, spec, drain } = node;
  if (status?.state !== NodeState.READY) return false;
  // A container that attaches itself to a network runs already, whatever is planned for its node.
  if (task.spec?.runtime?.$case === 'attachment') return true;
  const availability = spec?.availability ?? Availability.ACTIVE;
  if (!drain || availability !== Availability.PAUSE) return availability === Availability.ACTIVE;
  // A drain waits for this task's data, so the task may restart beside it meanwhile.
  const { pins, preferred } = affinity();
  return pins.some(({ nodeId }) => nodeId === id) || (drain.moveVolumes && preferred.includes(id));
}

function describe({ status, spec }: Node): string {
  const state = NodeState[status?.state ?? NodeState.UNKNOWN];
  const availability = Availability[spec?.availability ?? Availability.ACTIVE];
  return `${state} and ${availability}`.toLowerCase();
}
