import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { forAnyService } from '../../../common/remedies/settings.ts';
import type { Outcome } from '../../../netdriver/index.ts';
import { lossProblem, mtuProblem, protocolProblem, unreachableProblem } from '../problems.ts';
import { isNotListening, notListeningProblem } from './delivery.ts';
import { allDrops, dropsOf, rejectersAt, suspectsAt } from './drops.ts';
import type { Leg, NodeNamespace, TraceFacts } from './facts.ts';
import { HOST, isSame, labelOf, namespaceOf, networkOf, nodeName } from './labels.ts';
import { lossProblems } from './losses.ts';
import { FAILURES } from './misroutes.ts';
import { gapIn, pathBetween, pathThrough } from './path.ts';
import { isRepairedAt } from './repairs.ts';
import { portText } from './target.ts';

const PORTS_ADVICE = 'Reuse connections in the application, or widen net.ipv4.ip_local_port_range.';
const ADDRESS_ADVICE = 'Check the address: its container or host may no longer exist.';
const ROUTES_ADVICE =
  'Check its routes, and whether its networks are --internal, which have no egress.';
const RECONCILED_ADVICE =
  'swarmd reconciles this within a second. If it persists, check the swarmd log.';
const NET_ADMIN_ADVICE =
  'The container has NET_ADMIN, so swarmd does not reconcile its network. Fix it inside the container, or restart the container.';

export interface CausesInit {
  /** A cause is already known, so only dropping rules are worth reporting as well. */
  readonly isExplained: boolean;
}

/** Problems at the source. */
export function sourceCauses(facts: TraceFacts): Problem[] {
  const { destination, from } = facts;
  // A misroute at the source already explains the failure.
  const isKnown = facts.misroutes.some((one) => isSame(one, from));
  const unsendable = isKnown ? undefined : sendFailure(facts, destination?.failure);
  return [
    ...(unsendable ? [unsendable] : []),
    ...(from.netState && !isRepairedAt(facts, from) ? driftOf(from.label, from.netState) : []),
  ];
}

/** Why a backend is not reached, most certain cause first. */
export function causesOf(facts: TraceFacts, leg: Leg, { isExplained }: CausesInit): Problem[] {
  const { candidate, from, outcome, netState } = leg;
  const { name, nodeId } = candidate;
  if (leg.isStale) {
    const [own, node] = [nodeName(facts, from.nodeId), nodeName(facts, nodeId)];
    return [
      {
        what: `${own} has a stale endpoint for ${name}: node ${node} is up, but no longer runs that container.`,
        advice: `Gossip normally removes it within seconds. If it persists, allow 7946/tcp between all nodes, and run swarmctl network doctor.`,
      },
    ];
  }
  if (!netState) {
    const node = nodeName(facts, nodeId);
    const failure = leg.failure?.replaceAll(nodeId, node) ?? 'the node is not responding';
    return [unreachableProblem(`${name} is on node ${node}: ${failure}.`, leg.absence)];
  }
  if (leg.isPaused) {
    const what = `${name} is paused: it accepts connections but does not respond.`;
    return [{ what, advice: `Unpause it: swarmctl unpause ${name}` }];
  }
  const notListening = isNotListening(facts, leg) ? [notListeningProblem(facts, leg)] : [];
  if (outcome.kind === 'refused' && notListening.length > 0) return notListening;
  const certain = [
    ...dropsOf(facts, outcome.mark),
    ...driftOf(labelOf(facts, from), { damage: candidate.lacks }),
    ...(isRepairedAt(facts, namespaceOf(leg))
      ? []
      : driftOf(labelOf(facts, namespaceOf(leg)), netState)),
  ];
  const losses = certain.length > 0 || isExplained ? [] : lossesOf(facts, leg);
  return [...certain, ...losses, ...notListening];
}

/** Why the client's own probe failed, when every backend is reachable or there is none. */
export function firstCauses(facts: TraceFacts, { isExplained }: CausesInit): Problem[] {
  const { address = '', entry, first, draining } = facts;
  if (!first) return [];
  const drops = dropsOf(facts, first.mark);
  if (drops.length > 0 || isExplained) return drops;
  if (draining > 0) {
    const what = `None of the ${draining} tasks behind ${address} accepts new connections.`;
    return [{ what, advice: 'They are stopping, not yet healthy, or on unreachable nodes.' }];
  }
  if (entry?.silence) {
    const node = nodeName(facts, entry.nodeId);
    return [
      unreachableProblem(
        `${node} does not accept the connection, and ${entry.silence}.`,
        entry.absence,
      ),
    ];
  }
  if (entry?.candidates.length === 0 && !entry.program) {
    return [unpublished(facts, entry)];
  }
  if (facts.suspicion) return [facts.suspicion];
  const kept = missingDnat(facts, first.mark);
  return kept ? [kept] : firstLosses(facts, first);
}

function unpublished(
  facts: TraceFacts,
  { elsewhere, nodeId }: NonNullable<TraceFacts['entry']>,
): Problem {
  const [node, port] = [nodeName(facts, nodeId), portText(facts.target)];
  if (!elsewhere) {
    const what = `Port ${port} is not published on ${node}, and no host process listens on it.`;
    return { what, advice: `Publish it: ${forAnyService('ports', 'PORT:PORT')}` };
  }
  if (elsewhere.includes('0.0.0.0')) {
    const advice =
      'Connect over IPv4, or publish the port without a host address from a container that is only on overlay networks or on a bridge with --ipv6.';
    return { what: `Port ${port} is published on ${node} for IPv4 only.`, advice };
  }
  const what = `Port ${port} is published on ${node} only at ${elsewhere.join(', ')}.`;
  return { what, advice: 'Connect to that address, or publish the port without a host address.' };
}

/** Detects a missing DNAT: packets to a published port are delivered locally instead of forwarded. */
function missingDnat(facts: TraceFacts, mark: number): Problem | undefined {
  const { entry, legs, events, target } = facts;
  if (!entry || legs.length === 0) return undefined;
  const host = { nodeId: entry.nodeId, netns: HOST };
  const own = events.filter((one) => one.mark === mark && !one.isReply && isSame(one, host));
  // Earlier releases put the same mark on their pings, which are addressed to the host.
  const isAnswered = events.some((one) => one.mark === mark && one.isReply);
  if (isAnswered || !own.some(({ at }) => at === 'delivered')) return undefined;
  return {
    what: `${labelOf(facts, host)} delivers packets for ${portText(target)} locally: DNAT is not applied.`,
    advice: 'Look for a notrack rule on that node: nft list ruleset, or iptables -t raw -S',
  };
}

/** Derives a cause from where the client's packet was last seen. */
function firstLosses(facts: TraceFacts, first: Outcome): Problem[] {
  const { address = '', entry, from } = facts;
  const overlay = entry ? undefined : overlayOf(facts);
  const gap = gapIn(pathThrough(from, namespacesTo(facts), overlay), facts.events, first.mark);
  // A REJECT rule looks like a closed port or an unreachable host.
  const suspects = gap ? rejectersAt(facts, gap, first.mark) : [];
  if (suspects.length > 0) return suspects;
  const unsendable =
    unresolvedGateway(facts, first) ?? ttlExpiry(facts, first) ?? sendFailure(facts, first.code);
  if (unsendable) return [unsendable];
  if (gap && first.kind === 'silent') return lossProblems(facts, gap);
  const balancer = namespacesTo(facts).find(({ netns }) => netns !== HOST);
  if (balancer && first.kind === 'silent' && facts.legs.length > 0) {
    const what = `Packets reach ${labelOf(facts, balancer)} but are not forwarded, although the tasks respond.`;
    const { netns } = balancer;
    return [
      {
        what,
        advice: `Check its interfaces and neighbours: ip -n ${netns} link, ip -n ${netns} neigh`,
      },
    ];
  }
  const what = first.kind === 'refused' ? 'refuses the connection' : 'does not respond';
  const advice = 'Check that a server listens there, and check the firewalls on the path.';
  return [{ what: `${address} ${what}.`, advice }];
}

/** The entry node received the packet, so EHOSTUNREACH means that its own next hop did not resolve. */
function unresolvedGateway(facts: TraceFacts, { code, mark }: Outcome): Problem | undefined {
  const { entry, events } = facts;
  if (!entry?.gate || code !== 'EHOSTUNREACH') return undefined;
  const host = { nodeId: entry.nodeId, netns: HOST };
  if (!events.some((one) => one.mark === mark && isSame(one, host))) return undefined;
  const asking = entry.gate.includes(':')
    ? 'ICMPv6 (nd-neighbor-solicit, nd-neighbor-advert)'
    : 'ARP';
  return {
    what: `${labelOf(facts, host)} receives the packets but cannot resolve its load balancer at ${entry.gate}.`,
    advice: `Allow ${asking} on swarm_gwbridge in its firewall, and check: ip neigh show dev swarm_gwbridge`,
  };
}

/** A load balancer is a router: EHOSTUNREACH from one whose backends respond means that the TTL expired. */
function ttlExpiry(facts: TraceFacts, { code, mark }: Outcome): Problem | undefined {
  const { address = '', destination, from, legs, events } = facts;
  if (!destination?.balancer || legs.length === 0 || code !== 'EHOSTUNREACH') return undefined;
  const balancer = { nodeId: from.nodeId, netns: destination.balancer };
  if (!events.some((one) => one.mark === mark && isSame(one, balancer))) return undefined;
  const setting = address.includes(':') ? 'net.ipv6.conf.*.hop_limit' : 'net.ipv4.ip_default_ttl';
  return {
    what: `The TTL of the packets expires at ${labelOf(facts, balancer)}.`,
    advice: `The path has more than one hop: raise ${setting} in ${from.label}.`,
  };
}

/** Reports drift from the state that swarmd configured. */
export function driftOf(
  where: string,
  { damage, isLeftAlone = false }: { damage: readonly string[]; isLeftAlone?: boolean },
): Problem[] {
  if (damage.length === 0) return [];
  const advice = isLeftAlone ? NET_ADMIN_ADVICE : RECONCILED_ADVICE;
  return [{ what: `On ${where}: ${damage.join('; ')}.`, advice }];
}

/** Reports partial packet loss. */
export function lossCauses(facts: TraceFacts): Problem[] {
  const lossy = facts.legs.filter(({ outcome }) => outcome.lost);
  const losses = new Map(
    lossy.map((leg) => [betweenNodes(facts, leg), leg.outcome.lost ?? ''] as const),
  );
  if (losses.size === 0) return [];
  return [...[...losses].map(([between, lost]) => lossProblem(between, lost)), ...allDrops(facts)];
}

/** Reports a low path MTU. Lossy paths are skipped, because their measurement is unreliable. */
export function mtuCauses(facts: TraceFacts): Problem[] {
  const network = networkOf(facts);
  // The interface with the low MTU is already reported as a misroute.
  if (!network || facts.misroutes.some(({ device }) => device?.is.startsWith('mtu'))) return [];
  const small = facts.legs.filter(
    ({ outcome }) => !outcome.lost && (outcome.largest ?? network.mtu) < network.mtu,
  );
  const byNodes = new Map(
    small.map((leg) => [betweenNodes(facts, leg), leg.outcome.largest ?? 0] as const),
  );
  return [...byNodes].map(([between, largest]) => mtuProblem(between, largest, network));
}

function betweenNodes(facts: TraceFacts, { candidate, from }: Leg): string {
  const names = [from.nodeId, candidate.nodeId].map((id) => nodeName(facts, id));
  return [...new Set(names)].join(' and ');
}

function sendFailure({ address, from }: TraceFacts, code = ''): Problem | undefined {
  const failure = FAILURES[code];
  if (!failure) return undefined;
  return { what: `${from.label} cannot send to ${address}: ${failure}.`, advice: adviceOn(code) };
}

function adviceOn(code: string): string {
  if (code === 'EADDRNOTAVAIL') return PORTS_ADVICE;
  return code === 'EHOSTUNREACH' ? ADDRESS_ADVICE : ROUTES_ADVICE;
}

function lossesOf(facts: TraceFacts, leg: Leg): Problem[] {
  const { candidate, from, outcome } = leg;
  const to = namespaceOf(leg);
  const [start, end] = [labelOf(facts, from), labelOf(facts, to)];
  if (outcome.kind === 'refused') {
    const advice = 'Check whether the server rejects unknown clients.';
    return [{ what: `${end} listens on the port but refuses the connection.`, advice }];
  }
  const path = pathBetween(from, to, { overlay: overlayOf(facts), wire: candidate.wire });
  const gap = gapIn(path, facts.events, outcome.mark);
  // The packets seen on the underlay were the pings.
  if (
    gap?.last?.wire &&
    outcome.replyMs !== undefined &&
    !outcome.lost &&
    suspectsAt(facts, gap).length === 0
  ) {
    return [protocolProblem(betweenNodes(facts, leg), facts.target.protocol)];
  }
  if (gap?.last) return lossProblems(facts, gap, networkOf(facts));
  const reason = FAILURES[outcome.code ?? ''] ?? outcome.code ?? 'no response';
  return [
    {
      what: `${start} cannot send to ${end} (${candidate.address}): ${reason}.`,
      advice: ROUTES_ADVICE,
    },
  ];
}

/** The namespace of the network's bridge, if the network is an overlay. */
function overlayOf(facts: TraceFacts): string | undefined {
  const network = networkOf(facts);
  return network?.isOverlay ? network.netns : undefined;
}

/** The namespaces that a client's packets cross to reach a load balancer or leave their node. */
function namespacesTo({ destination, entry, from }: TraceFacts): NodeNamespace[] {
  const own = { nodeId: from.nodeId, netns: HOST };
  if (!entry) {
    const { balancer, network } = destination ?? {};
    if (balancer) return [{ nodeId: from.nodeId, netns: balancer }];
    return network ? [] : [own];
  }
  const { balancer, nodeId } = entry;
  return [
    ...(from.netns === HOST || from.nodeId === nodeId ? [] : [own]),
    ...(nodeId === from.nodeId && from.netns === HOST ? [] : [{ nodeId, netns: HOST }]),
    ...(balancer ? [{ nodeId, netns: balancer }] : []),
  ];
}
