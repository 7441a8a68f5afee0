import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { type Constraint, matches, parseConstraints } from './constraint.ts';

/** The same constraints are asked about for each node or task. */
const parsedLists = new WeakMap<readonly string[], readonly Constraint[] | undefined>();

/** True when the node satisfies all of `constraints`. One that cannot be read matches no node. */
export function satisfies(node: Node, constraints: readonly string[]): boolean {
  if (constraints.length === 0) return true;
  if (!parsedLists.has(constraints)) parsedLists.set(constraints, parse(constraints));
  const parsed = parsedLists.get(constraints);
  return parsed !== undefined && matches(parsed, node);
}

/** The first constraint that none of `nodes` satisfies, as one with a misspelled hostname. */
export function unmatchedConstraint(
  nodes: Iterable<Node>,
  constraints: readonly string[],
): string | undefined {
  const all = [...nodes];
  return constraints
    .map((one) => [one])
    .find((list) => !all.some((node) => satisfies(node, list)))?.[0];
}

export function unmatchedAdvice(constraint: string): string {
  const other = /^\s*node\.labels\./i.test(constraint)
    ? 'label a node with "swarmctl node update --label-add"'
    : 'join such a node';
  return `no node matches the constraint ${constraint}: correct it, or ${other}`;
}

function parse(constraints: readonly string[]): readonly Constraint[] | undefined {
  try {
    return parseConstraints(constraints);
  } catch {
    return undefined;
  }
}
