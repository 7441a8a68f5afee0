import type { Node } from '../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../proto/gen/swarm/types.ts';

export function isDown(node: Node | undefined): boolean {
  return node === undefined || node.status?.state === NodeState.DOWN;
}

function isDrained(node: Node | undefined): boolean {
  return node?.spec?.availability === Availability.DRAIN;
}

/** A graceful drain is in progress. */
export function isDraining(node: Node | undefined): boolean {
  return node?.drain !== undefined;
}

/** The scheduler may place tasks on it. */
export function isActive({ status, spec }: Node): boolean {
  const availability = spec?.availability ?? Availability.ACTIVE;
  return status?.state === NodeState.READY && availability === Availability.ACTIVE;
}

/** Tasks do not stay there. Nodes that are unknown, disconnected or paused keep theirs. */
export function isInvalid(node: Node | undefined): boolean {
  return isDown(node) || isDrained(node);
}
