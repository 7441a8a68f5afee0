import type { Egress, NodePair } from '../../../netdriver/index.ts';
import type { Leg, NodeNamespace, TraceFacts } from './facts.ts';
import { HOST, isSame, namespaceOf, networkOf } from './labels.ts';

type Ends = Pick<TraceFacts, 'destination' | 'entry' | 'from'>;

/** The namespaces that packets cross. Host namespaces are included only at the ends. */
export function namespacesOf(
  facts: Ends & { readonly legs: readonly Omit<Leg, 'outcome'>[] },
): NodeNamespace[] {
  const legs = facts.legs.flatMap((leg) => [leg.from, namespaceOf(leg)]);
  // The entry node's firewall matters even if the port leads to no container.
  const asked =
    facts.entry && !facts.entry.silence ? [{ nodeId: facts.entry.nodeId, netns: HOST }] : [];
  const ends = [facts.from, ...asked, ...balancersOf(facts), ...legs];
  const network = networkOf(facts);
  if (!network?.isOverlay) return ends;
  return [...ends, ...ends.map(({ nodeId }) => ({ nodeId, netns: network.netns }))];
}

/** The routes to check: each namespace that sends packets or replies, with their destination. */
export function pathsOf(
  facts: Ends & Pick<TraceFacts, 'address' | 'first' | 'legs'>,
): (Egress & NodeNamespace)[] {
  const { address = '', entry, first, from, legs } = facts;
  const egress = ({ netns, nodeId }: NodeNamespace, to: string) => ({ netns, nodeId, address: to });
  const host = (nodeId: string, to: string) => egress({ netns: HOST, nodeId }, to);
  const { dataPathPort: port = 0, mtu = 0, overhead = 0 } = networkOf(facts) ?? {};
  const between = (nodeId: string, { source, destination }: NodePair) => {
    return { ...host(nodeId, destination), bytes: mtu + overhead, flow: { source, port } };
  };
  const all = legs.flatMap((leg) => {
    const { candidate, outcome } = leg;
    const { nodeId, wire } = candidate;
    return [
      ...(isSame(leg.from, from) || leg.from.netns === HOST
        ? [egress(leg.from, candidate.address)]
        : []),
      ...balancersOf(facts).map((location) => ({
        ...egress(location, candidate.address),
        forwards: true,
      })),
      ...(wire
        ? [
            between(leg.from.nodeId, wire),
            between(nodeId, { source: wire.destination, destination: wire.source }),
          ]
        : []),
      egress(namespaceOf(leg), outcome.source ?? ''),
    ];
  });
  // A host-mode port is forwarded too, unless the container uses the host network.
  const forwards =
    entry?.balancer !== undefined || legs.some((leg) => namespaceOf(leg).netns !== HOST);
  const back = entry && first?.source;
  return [
    egress(from, address),
    ...(back ? [{ ...host(entry.nodeId, back), forwards }] : []),
    ...(entry?.gate ? [host(entry.nodeId, entry.gate)] : []),
    ...(entry?.hostSide ? [host(entry.nodeId, entry.hostSide)] : []),
    ...all,
  ].filter((one) => one.address !== '');
}

/** A VIP's load balancer is on the source node; a published port's is on the entry node. */
function balancersOf({ destination, entry, from }: Ends): NodeNamespace[] {
  const locations = [
    { nodeId: from.nodeId, netns: destination?.balancer },
    { nodeId: entry?.nodeId ?? '', netns: entry?.balancer },
  ];
  return locations.flatMap(({ netns, nodeId }) => (netns ? [{ netns, nodeId }] : []));
}
