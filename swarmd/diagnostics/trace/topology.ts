import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { overlaps } from '../../../common/net/dual-stack.ts';
import { isLoopback } from '../../../common/net/loopback.ts';
import type { Source, TraceFacts } from './facts.ts';
import { nodeName } from './labels.ts';

/** Why the source's networks, though intact, do not lead to an address outside them. */
export function topologyCause(facts: TraceFacts): Problem | undefined {
  const { address, destination, first, from, suspicion } = facts;
  if (!address || destination?.network) return undefined;
  // With a published port it has a default route, and its own rules refuse the connection.
  const isBlocked = destination?.failure === 'ENETUNREACH' || first?.kind === 'refused';
  if (from.netState?.isInternal && isBlocked && !isLoopback(address)) {
    return suspicion ?? internalProblem(from, `reach ${address}`);
  }
  // A refusal has made the round trip.
  if (first?.kind === 'refused') return undefined;
  return overlapCause(facts, address);
}

/** `action` completes "cannot …". */
export function internalProblem({ label, netState }: Source, action: string): Problem {
  const names = netState?.endpoints.map(({ network }) => network).join(', ');
  return {
    what: `${label} cannot ${action}: it is attached only to --internal networks (${names}), which have no egress.`,
    advice: 'If it needs egress, also attach it to a network without --internal.',
  };
}

function overlapCause(facts: TraceFacts, address: string): Problem | undefined {
  const { destination, from } = facts;
  const host = `${address}/${address.includes(':') ? 128 : 32}`;
  const all = (from.netState?.overlaps ?? []).filter(
    ({ route }) => route.includes(':') === address.includes(':'),
  );
  const shadowing = all.find(
    ({ route, subnet }) => overlaps(route, host) && overlaps(subnet, host),
  );
  const isRouted = destination?.nextHop?.via !== undefined;
  const found = shadowing ?? all.find(({ divertsReplies }) => divertsReplies && isRouted);
  if (!found) return undefined;
  const { network, route, subnet } = found;
  const node = nodeName(facts, from.nodeId);
  const effect = shadowing
    ? `${from.label} looks for ${address} on that network, not behind the route`
    : `replies to ${from.label} follow the route`;
  return {
    what: `The subnet ${subnet} of network ${network} overlaps the route to ${route} of node ${node}: ${effect}.`,
    advice: `Recreate ${network} with another --subnet, or remove the route if it is not needed.`,
  };
}
