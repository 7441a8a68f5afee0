import type { TracedNetwork } from '../../../netdriver/index.ts';
import type { Leg, NodeNamespace, TraceFacts } from './facts.ts';

/** The host's own namespace. */
export const HOST = '';

export function nodeName({ nodes }: Pick<TraceFacts, 'nodes'>, nodeId: string): string {
  return nodes.find(({ id }) => id === nodeId)?.name ?? nodeId;
}

/** `web.1 on node-1`, `node-1`, or `the balancer on node-1`. */
export function labelOf(facts: TraceFacts, spot: NodeNamespace): string {
  const node = nodeName(facts, spot.nodeId);
  if (spot.netns === HOST) return node;
  if (isSame(facts.from, spot)) return facts.from.label;
  const network = networkOf(facts);
  if (network?.netns === spot.netns) return `network ${network.name} on ${node}`;
  const leg = facts.legs.find((one) => isSame(namespaceOf(one), spot));
  return leg ? `${leg.candidate.name} on ${node}` : `the balancer on ${node}`;
}

/** Where the container of a leg is; nowhere while its node is away. */
export function namespaceOf({
  candidate,
  station,
}: Pick<Leg, 'candidate' | 'station'>): NodeNamespace {
  return { nodeId: candidate.nodeId, netns: station?.netns ?? '?' };
}

export const isSame = (a: NodeNamespace, b: NodeNamespace): boolean =>
  a.nodeId === b.nodeId && a.netns === b.netns;

/** The network that leads to the tasks. */
export function networkOf({
  destination,
  entry,
}: Pick<TraceFacts, 'destination' | 'entry'>): TracedNetwork | undefined {
  return entry ? entry.network : destination?.network;
}
