import type { Node, Service } from '../../../proto/gen/swarm/objects.ts';
import { NodeSpec_Availability as Availability } from '../../../proto/gen/swarm/specs.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';
import { satisfies } from './satisfies.ts';

/** Stored, and compared by managers of every release; the API shows another text. */
export const CONNTRACK_FULL = 'its table of connections is full';

export function isDown(node: Node | undefined): boolean {
  return node === undefined || node.status?.state === NodeState.DOWN;
}

export function isDrained(node: Node | undefined): boolean {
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

export function keepsTasks(service: Service, node: Node): boolean {
  if (isInvalid(node)) return false;
  return satisfies(node, service.spec?.task?.placement?.constraints ?? []);
}

export function acceptsTasks(service: Service, node: Node): boolean {
  const availability = node.spec?.availability ?? Availability.ACTIVE;
  return availability === Availability.ACTIVE && keepsTasks(service, node);
}

/** Whether the node says that its host takes no new connections. */
export function isConntrackFull({ status }: Pick<Node, 'status'>): boolean {
  return status?.message === CONNTRACK_FULL;
}
