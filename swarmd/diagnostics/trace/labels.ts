import type { TracedNetwork } from '../../../netdriver/index.ts';
import type { Leg, NodeNamespace, TraceFacts } from './facts.ts';

/** The host's own namespace. */
export const HOST = '';

export function nodeName({ nodes }: Pick<TraceFacts, 'nodes'>, nodeId: string): string {
  return nodes.find(({ id }) => id === nodeId)?.name ?? nodeId;
}

/** `web.1 on node-1`, `node-1`, or `the load balancer on node-1`. */
export function labelOf(facts: TraceFacts, location: NodeNamespace): string {
  const node = nodeName(facts, location.nodeId);
  if (location.netns === HOST) return node;
  if (isSame(facts.from, location)) return facts.from.label;
  const network = networkOf(facts);
  if (network?.netns === location.netns) return `network ${network.name} on ${node}`;
  const leg = facts.legs.find((one) => isSame(namespaceOf(one), location));
  return leg ? `${leg.candidate.name} on ${node}` : `the load balancer on ${node}`;
}

/** The backend's namespace; a placeholder if its node is unreachable. */
export function namespaceOf({
  candidate,
  netState,
}: Pick<Leg, 'candidate' | 'netState'>): NodeNamespace {
  return { nodeId: candidate.nodeId, netns: netState?.netns ?? '?' };
}

export const isSame = (a: NodeNamespace, b: NodeNamespace): boolean =>
  a.nodeId === b.nodeId && a.netns === b.netns;

/** The network that connects to the backends. */
export function networkOf({
  destination,
  entry,
}: Pick<TraceFacts, 'destination' | 'entry'>): TracedNetwork | undefined {
  return entry ? entry.network : destination?.network;
}
