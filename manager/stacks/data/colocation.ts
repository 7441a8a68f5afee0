// Partitions services into the groups that must share a node because they share volumes.

import type { Steps } from '../../../common/async/time-slices.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { satisfies } from '../../model/nodes/satisfies.ts';
import type { ReadTx } from '../../store/types.ts';

/** Node IDs. Undefined for any node. */
export type NodeSet = ReadonlySet<string> | undefined;

export interface Member {
  readonly name: string;
  /** By its constraints. */
  readonly eligible: NodeSet;
  /** By its constraints and the data that it has already. */
  readonly nodes: NodeSet;
  readonly volumes: readonly {
    readonly name: string;
    readonly isWritable: boolean;
    readonly hasManyWriters?: boolean;
  }[];
}

export interface Group<M> {
  readonly members: M[];
  readonly shared: Set<string>;
  nodes: NodeSet;
}

/** A service that cannot run beside a writer of its volume. */
export interface Split {
  readonly service: string;
  readonly writer: string;
  readonly volume: string;
  /** Both write and their own constraints keep them apart, so each gets a copy. */
  readonly isIntended: boolean;
}

export function* colocate<M extends Member>(
  members: readonly M[],
): Steps<{ groups: Group<M>[]; splits: Split[] }> {
  const groups = new Map<M, Group<M>>(
    members.map((one) => [one, { members: [one], shared: new Set(), nodes: one.nodes }]),
  );
  const groupOf = (member: M) => groups.get(member) as Group<M>;
  const mounts = members
    .flatMap((member) => member.volumes.map((volume) => ({ ...volume, member })))
    .sort((a, b) => Number(b.isWritable) - Number(a.isWritable));
  const splits: Split[] = [];
  for (const [volume, users] of groupBy(mounts, ({ name }) => name)) {
    const placed = new Set<M>();
    const writer = users.find(({ isWritable }) => isWritable)?.member;
    for (const { member, isWritable, hasManyWriters } of users) {
      if (placed.has(member)) continue;
      const own = groupOf(member);
      const peer = [...placed].find((other) => overlaps(groupOf(other).nodes, own.nodes));
      if (peer) merge(groups, own, groupOf(peer)).shared.add(volume);
      else if (writer && writer !== member) {
        const apart =
          isWritable && !hasManyWriters
            ? [...placed].find((other) => !overlaps(other.eligible, member.eligible))
            : undefined;
        splits.push({
          service: member.name,
          writer: (apart ?? writer).name,
          volume,
          isIntended: apart !== undefined,
        });
      }
      placed.add(member);
      yield;
    }
  }
  return { groups: [...new Set(groups.values())], splits };
}

/** Whatever their state and availability. Constraints that no node meets yet rule out nothing. */
export function eligibleNodes(tx: ReadTx, spec: ServiceSpec | undefined): NodeSet {
  const constraints = spec?.task?.placement?.constraints ?? [];
  if (constraints.length === 0) return undefined;
  const nodes = [...tx.all('node')].filter((node) => satisfies(node, constraints));
  return nodes.length > 0 ? new Set(nodes.map(({ id }) => id)) : undefined;
}

export function intersect(a: NodeSet, b: NodeSet): NodeSet {
  return a && b ? new Set([...a].filter((id) => b.has(id))) : (a ?? b);
}

function overlaps(a: NodeSet, b: NodeSet): boolean {
  return intersect(a, b)?.size !== 0;
}

function merge<M>(groups: Map<M, Group<M>>, from: Group<M>, into: Group<M>): Group<M> {
  if (from === into) return into;
  into.members.push(...from.members);
  into.nodes = intersect(into.nodes, from.nodes);
  for (const volume of from.shared) into.shared.add(volume);
  for (const member of from.members) groups.set(member, into);
  return into;
}
