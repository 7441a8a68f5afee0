import { conflict, notFound } from '../api/http/errors.ts';
import type { ClusterNode } from './nodes.ts';

/** Of containers. */
export const FULL_ID = /^[0-9a-f]{64}$/;

/** What users name: `NODE/NAME`, or what may be on any node. */
export interface Reference {
  /** Those that it can be on. */
  readonly nodes: readonly ClusterNode[];
  /** How the node itself is asked for it. */
  readonly name: string;
}

/** Something that a node has, by the reference it was asked for. */
export interface Found {
  readonly node: ClusterNode;
  readonly id: string;
  /** Without a leading slash. */
  readonly name: string;
}

/** Throws SWM_NOT_FOUND for a node that there is none of. */
export function readReference(text: string, nodes: readonly ClusterNode[]): Reference {
  const slash = text.indexOf('/');
  if (slash < 0) return { nodes, name: text };
  const wanted = text.slice(0, slash);
  return { nodes: nodesNamed(wanted, nodes), name: text.slice(slash + 1) };
}

/** What a filter may say for `NODE/NAME` in a list, as for one engine: `NAME` alone means it too. */
export function namesToFilter(name: string): string[] {
  return [name, name.slice(name.indexOf('/') + 1)];
}

/** By name, or by id. */
export function nodesNamed(
  wanted: string,
  nodes: readonly ClusterNode[],
): [ClusterNode, ...ClusterNode[]] {
  const [first, ...others] = nodes.filter(({ id, name }) => id === wanted || name === wanted);
  if (first) return [first, ...others];
  const names = nodes.map(({ name }) => name).join(', ');
  throw notFound(`there is no node ${wanted} in the swarm: there are ${names}`);
}

/**
 * The one that `name` means, as for one engine: by its id, else by its name, else by the first characters
 * of its id. Undefined when nothing was found. Throws SWM_CONFLICT when it is not one.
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
  throw conflict(`${kind} ${name} is on ${matches.length} nodes: say ${all.join(' or ')}`);
}
