import { conflict } from '../../common/base/errors.ts';
import { notFound } from '../api/http/errors.ts';
import type { ClusterNode } from './nodes.ts';

/** A full container ID. */
export const FULL_ID = /^[0-9a-f]{64}$/;

/** A parsed `NODE/NAME` or `NAME`. */
export interface Reference {
  /** The nodes that may have the object. */
  readonly nodes: readonly ClusterNode[];
  /** The name without the node. */
  readonly name: string;
}

/** An object found on a node. */
export interface Found {
  readonly node: ClusterNode;
  readonly id: string;
  /** Without a leading slash. */
  readonly name: string;
}

/** Throws SWM_NOT_FOUND for an unknown node. */
export function readReference(text: string, nodes: readonly ClusterNode[]): Reference {
  const slash = text.indexOf('/');
  if (slash < 0) return { nodes, name: text };
  const wanted = text.slice(0, slash);
  return { nodes: nodesNamed(wanted, nodes), name: text.slice(slash + 1) };
}

/** The spellings of `NODE/NAME` that a filter may match: `NAME` alone too, as on a single engine. */
export function namesToFilter(name: string): string[] {
  return [name, name.slice(name.indexOf('/') + 1)];
}

/** Finds nodes by name or ID. */
export function nodesNamed(
  wanted: string,
  nodes: readonly ClusterNode[],
): [ClusterNode, ...ClusterNode[]] {
  const [first, ...others] = nodes.filter(({ id, name }) => id === wanted || name === wanted);
  if (first) return [first, ...others];
  const names = nodes.map(({ name }) => name).join(', ');
  throw notFound(`node ${wanted} not found: the swarm's nodes are ${names}`);
}

/**
 * Picks the match as a single engine does: by ID, else by name, else by ID prefix. Undefined if there
 * is none. Throws SWM_CONFLICT if the name is ambiguous.
 */
export function choose(kind: string, name: string, found: readonly Found[]): Found | undefined {
  const ranks = [
    found.filter(({ id }) => id === name),
    found.filter((one) => one.name === name),
    found,
  ];
  const matches = ranks.find(({ length }) => length > 0) ?? [];
  if (matches.length < 2) return matches[0];
  const all = matches.map(({ node, name: its }) => `${node.name}/${its}`);
  throw conflict(`${kind} ${name} is on ${matches.length} nodes: specify ${all.join(' or ')}`);
}
