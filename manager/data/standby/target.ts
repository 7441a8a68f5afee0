// Chooses the node of a standby copy.

import { isSwarmError } from '../../../common/base/errors.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { attributeOf } from '../../model/nodes/constraint.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import { claimId } from '../../model/volumes/claims.ts';
import type { SnapshotGroup } from '../../model/volumes/copies/snapshot-group.ts';
import { standbyOf } from '../../model/volumes/copies/standby.ts';
import { hasStamps, isInTheWay } from '../../model/volumes/copy-state.ts';
import type { ReadTx } from '../../store/types.ts';
import { spreadLabels } from '../../workloads/scheduler/spread-tree.ts';
import { checkTarget } from '../target-fit.ts';

/** Widest failure domain first. */
const ZONE_LABELS = [
  'topology.kubernetes.io/region',
  'region',
  'datacenter',
  'dc',
  'topology.kubernetes.io/zone',
  'availability_zone',
  'zone',
  'az',
  'rack',
].flatMap((label) => [`node.labels.${label}`, `engine.labels.${label}`]);
const REASONS_SHOWN = 3;

export type Target = { readonly nodeId: string } | { readonly problem: string };

/** Why the group's services could not run on the node after a promotion; else undefined. */
export function unfitness(tx: ReadTx, group: SnapshotGroup, nodeId: string): string | undefined {
  try {
    // Without a source: a standby copy is worth having even if a bind source would stay behind.
    checkTarget(tx, { toNodeId: nodeId }, group);
  } catch (error) {
    if (isSwarmError(error)) return error.message;
    throw error;
  }
  return hasStamps(tx, nodeId) ? undefined : `node ${nodeName(tx, nodeId)} needs a newer swarmd`;
}

/** The node of the last attempt, then that of the last complete copy. */
export function currentNodes(tx: ReadTx, group: SnapshotGroup): string[] {
  const all = group.volumes.flatMap((volume) => standbyOf(tx, volume) ?? []);
  const ids = [...all.map((one) => one.targetNodeId), ...all.map((one) => one.copy?.nodeId ?? '')];
  return [...new Set(ids)].filter((id) => id !== group.nodeId && tx.get('node', id));
}

/** `failedAt` has the nodes that could not take the copy. They come last, the most recent one at the end. */
export function chooseTarget(
  tx: ReadTx,
  group: SnapshotGroup,
  failedAt: ReadonlyMap<string, number>,
): Target {
  const current = currentNodes(tx, group);
  const reasons: string[] = [];
  for (const { id } of ranked(tx, group, current, failedAt)) {
    const reason = unfitness(tx, group, id);
    if (!reason) return { nodeId: id };
    reasons.push(reason);
  }
  // A fresh copy on a drained or busy node is better than an aging one.
  const nodeId = current.find((id) => !isDown(tx.get('node', id)));
  if (nodeId) return { nodeId };
  return { problem: reasons.slice(0, REASONS_SHOWN).join('\n') || 'the swarm has no other node' };
}

function ranked(
  tx: ReadTx,
  group: SnapshotGroup,
  current: readonly string[],
  failedAt: ReadonlyMap<string, number>,
): Node[] {
  const proximity = proximityTo(tx, group);
  const loads = new Map<string, number>();
  for (const { standby } of tx.all('protection'))
    if (standby) loads.set(standby.targetNodeId, (loads.get(standby.targetNodeId) ?? 0) + 1);
  const obstacles = ({ id }: Node) =>
    group.volumes.flatMap((name) => tx.get('claim', claimId(id, name)) ?? []).filter(isInTheWay);
  const rankOf = (node: Node) => [
    failedAt.get(node.id) ?? -1,
    proximity(node),
    current.includes(node.id) ? current.indexOf(node.id) : current.length,
    obstacles(node).length,
    loads.get(node.id) ?? 0,
  ];
  return [...tx.all('node')]
    .filter(({ id }) => id !== group.nodeId)
    .map((node) => ({ node, rank: rankOf(node) }))
    .sort((a, b) => compareRanks(a.rank, b.rank) || (a.node.id < b.node.id ? -1 : 1))
    .map(({ node }) => node);
}

function compareRanks(a: readonly number[], b: readonly number[]): number {
  return a.map((value, at) => value - (b[at] ?? 0)).find(Boolean) ?? 0;
}

/** How many levels of failure domains a node may share with the home. */
function proximityTo(tx: ReadTx, { nodeId, slots }: SnapshotGroup): (node: Node) => number {
  const home = tx.get('node', nodeId);
  const spread = slots
    .flatMap(({ service }) => tx.find('service', { name: service }))
    .flatMap(({ spec }) => spreadLabels(spec?.task?.placement));
  const zones = [...new Set([...spread, ...ZONE_LABELS])]
    .map((label) => ({ label, value: home && attributeOf(home, label) }))
    .filter(({ value }) => value);
  return (node) => {
    const level = zones.findIndex(
      ({ label, value }) => (attributeOf(node, label) || value) !== value,
    );
    return level < 0 ? zones.length : level;
  };
}
