import type { Outcome } from '../../../netdriver/index.ts';
import {
  lossProblem,
  mtuProblem,
  type Problem,
  protocolProblem,
  unreachableProblem,
} from '../problems.ts';
import { isNotListening, notListeningProblem } from './delivery.ts';
import { allDrops, dropsOf, rejectersAt, suspectsAt } from './drops.ts';
import type { Leg, NodeNamespace, TraceFacts } from './facts.ts';
import { HOST, isSame, labelOf, namespaceOf, networkOf, nodeName } from './labels.ts';
import { lossProblems } from './losses.ts';
import { FAILURES } from './misroutes.ts';
import { gapIn, pathBetween, pathThrough } from './path.ts';
import { isRepairedAt } from './repairs.ts';
import { portText } from './target.ts';

const PORTS =
  'Have the program keep and reuse connections, or give it more: net.ipv4.ip_local_port_range';
const NOBODY = 'See whether the address is right: what had it may be gone.';
const ROUTES = 'See its routes, and whether its networks are --internal: those have no way out.';
const REPAIRED = 'swarmd puts it back within a second: if it stays so, see its log.';
const LEFT_ALONE =
  'The container may configure its network (NET_ADMIN), so swarmd leaves it alone: put it right inside, or restart it.';

export interface CausesInit {
  /** It is known why nothing gets through, unless something forbids it. */
  readonly isExplained: boolean;
}

/** What is wrong where the packets begin. */
export function sourceCauses(facts: TraceFacts): Problem[] {
  const { destination, from } = facts;
  // A detour there says why.
  const isKnown = facts.detours.some((one) => isSame(one, from));
  const unsendable = isKnown ? undefined : sendFailure(facts, destination?.failure);
  return [
    ...(unsendable ? [unsendable] : []),
    ...(from.station && !isRepairedAt(facts, from) ? driftOf(from.label, from.station) : []),
  ];
}

/** Why one of those who may get the packets does not; the most certain first. */
export function causesOf(facts: TraceFacts, leg: Leg, { isExplained }: CausesInit): Problem[] {
  const { candidate, from, outcome, station } = leg;
  const { name, nodeId } = candidate;
  if (!station) {
    const node = nodeName(facts, nodeId);
    const failure = leg.failure?.replaceAll(nodeId, node) ?? 'that does not answer';
    return [unreachableProblem(`${name} is on node ${node}, and ${failure}.`, leg.absence)];
  }
  if (leg.isPaused) {
    const what = `${name} is paused: connections wait, and nobody answers.`;
    return [{ what, advice: `Wake it: swarmctl unpause ${name}` }];
  }
  const deaf = isNotListening(facts, leg) ? [notListeningProblem(facts, leg)] : [];
  if (outcome.kind === 'refused' && deaf.length > 0) return deaf;
  const certain = [
    ...dropsOf(facts, outcome.mark),
    ...driftOf(labelOf(facts, from), { damage: candidate.lacks }),
    ...(isRepairedAt(facts, namespaceOf(leg))
      ? []
      : driftOf(labelOf(facts, namespaceOf(leg)), station)),
  ];
  const losses = certain.length > 0 || isExplained ? [] : lossesOf(facts, leg);
  return [...certain, ...losses, ...deaf];
}

/** Every task could be reached, or there is none, and the client gets no further all the same. */
export function firstCauses(facts: TraceFacts, { isExplained }: CausesInit): Problem[] {
  const { address = '', entry, first, resting } = facts;
  if (!first) return [];
  const drops = dropsOf(facts, first.mark);
  if (drops.length > 0 || isExplained) return drops;
  if (resting > 0) {
    const what = `None of the ${resting} tasks behind ${address} gets new connections.`;
    return [{ what, advice: 'They are being stopped, not healthy yet, or on silent nodes.' }];
  }
  if (entry?.silence) {
    const node = nodeName(facts, entry.nodeId);
    return [unreachableProblem(`${node} lets nobody in, and ${entry.silence}.`, entry.absence)];
  }
  if (entry?.candidates.length === 0 && !entry.program) {
    return [unpublished(facts, entry)];
  }
  if (facts.suspicion) return [facts.suspicion];
  const kept = keptByHost(facts, first.mark);
  return kept ? [kept] : firstLosses(facts, first);
}

function unpublished(
  facts: TraceFacts,
  { elsewhere, nodeId }: NonNullable<TraceFacts['entry']>,
): Problem {
  const [node, port] = [nodeName(facts, nodeId), portText(facts.target)];
  if (!elsewhere) {
    const what = `Nothing on ${node} has port ${port}: nobody publishes it there.`;
    return { what, advice: 'Publish it: swarmctl service update --publish-add PORT:PORT SERVICE' };
  }
  if (elsewhere.includes('0.0.0.0')) {
    const advice =
      'Ask by IPv4, or publish it without an address from a container on overlays alone or on a bridge with --ipv6.';
    return { what: `Port ${port} is published on ${node} by IPv4 alone.`, advice };
  }
  const what = `Port ${port} is published on ${node} at ${elsewhere.join(', ')} alone.`;
  return { what, advice: 'Ask there, or publish it without an address.' };
}

/** What comes to a published port is forwarded, if its address was translated. */
function keptByHost(facts: TraceFacts, mark: number): Problem | undefined {
  const { entry, legs, sightings, target } = facts;
  if (!entry || legs.length === 0) return undefined;
  const host = { nodeId: entry.nodeId, netns: HOST };
  const own = sightings.filter((one) => one.mark === mark && !one.isReply && isSame(one, host));
  // Nodes of earlier releases give their pings the same mark, and these are for the host.
  const isAnswered = sightings.some((one) => one.mark === mark && one.isReply);
  if (isAnswered || !own.some(({ at }) => at === 'delivered')) return undefined;
  return {
    what: `${labelOf(facts, host)} keeps what comes to ${portText(target)} for itself: its address is not translated.`,
    advice:
      'Look there for a rule that hides it from the connection tracker: notrack in nft list ruleset, or iptables -t raw -S',
  };
}

/** Where the client's packet was seen last. */
function firstLosses(facts: TraceFacts, first: Outcome): Problem[] {
  const { address = '', entry, from } = facts;
  const overlay = entry ? undefined : overlayOf(facts);
  const gap = gapIn(pathThrough(from, spotsTo(facts), overlay), facts.sightings, first.mark);
  // A rule that rejects makes it look as if nobody listened, or had the address.
  const suspects = gap ? rejectersAt(facts, gap, first.mark) : [];
  if (suspects.length > 0) return suspects;
  const unsendable =
    gateUnknown(facts, first) ?? expiry(facts, first) ?? sendFailure(facts, first.code);
  if (unsendable) return [unsendable];
  if (gap && first.kind === 'silent') return lossProblems(facts, gap);
  const balancer = spotsTo(facts).find(({ netns }) => netns !== HOST);
  if (balancer && first.kind === 'silent' && facts.legs.length > 0) {
    const what = `Packets reach ${labelOf(facts, balancer)} and get no further, though the tasks answer.`;
    const { netns } = balancer;
    return [
      { what, advice: `See its devices and neighbours: ip -n ${netns} link, ip -n ${netns} neigh` },
    ];
  }
  const what = first.kind === 'refused' ? 'refuses the connection' : 'does not answer';
  const advice = 'See whether something listens there, and which firewalls are on the way.';
  return [{ what: `${address} ${what}.`, advice }];
}

/** The node that was asked got the packet, so it is that node which finds nobody at the next address. */
function gateUnknown(facts: TraceFacts, { code, mark }: Outcome): Problem | undefined {
  const { entry, sightings } = facts;
  if (!entry?.gate || code !== 'EHOSTUNREACH') return undefined;
  const host = { nodeId: entry.nodeId, netns: HOST };
  if (!sightings.some((one) => one.mark === mark && isSame(one, host))) return undefined;
  const asking = entry.gate.includes(':')
    ? 'ICMPv6 (nd-neighbor-solicit, nd-neighbor-advert)'
    : 'ARP';
  return {
    what: `${labelOf(facts, host)} gets the packets, and does not find its balancer at ${entry.gate}.`,
    advice: `Let ${asking} pass its firewall on swarm_gwbridge; see ip neigh show dev swarm_gwbridge`,
  };
}

/** A balancer is a router. One that got the packet, and whose tasks answer, sends it back when it is too old. */
function expiry(facts: TraceFacts, { code, mark }: Outcome): Problem | undefined {
  const { address = '', destination, from, legs, sightings } = facts;
  if (!destination?.balancer || legs.length === 0 || code !== 'EHOSTUNREACH') return undefined;
  const balancer = { nodeId: from.nodeId, netns: destination.balancer };
  if (!sightings.some((one) => one.mark === mark && isSame(one, balancer))) return undefined;
  const setting = address.includes(':') ? 'net.ipv6.conf.*.hop_limit' : 'net.ipv4.ip_default_ttl';
  return {
    what: `Packets reach ${labelOf(facts, balancer)}, which says that they can go no further.`,
    advice: `They need more than one hop: see ${setting} of ${from.label}.`,
  };
}

/** What is not as swarmd made it. */
export function driftOf(
  where: string,
  { damage, isLeftAlone = false }: { damage: readonly string[]; isLeftAlone?: boolean },
): Problem[] {
  if (damage.length === 0) return [];
  const advice = isLeftAlone ? LEFT_ALONE : REPAIRED;
  return [{ what: `On ${where}: ${damage.join('; ')}.`, advice }];
}

/** Some packets pass, and others of the same kind do not. */
export function lossCauses(facts: TraceFacts): Problem[] {
  const lossy = facts.legs.filter(({ outcome }) => outcome.lost);
  const losses = new Map(
    lossy.map((leg) => [betweenNodes(facts, leg), leg.outcome.lost ?? ''] as const),
  );
  if (losses.size === 0) return [];
  return [...[...losses].map(([between, lost]) => lossProblem(between, lost)), ...allDrops(facts)];
}

/** Small packets pass, and large ones do not. Where any may get lost, the largest was found by chance. */
export function mtuCauses(facts: TraceFacts): Problem[] {
  const network = networkOf(facts);
  // Whose device carries too little is known.
  if (!network || facts.detours.some(({ device }) => device?.is.startsWith('mtu'))) return [];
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
  if (code === 'EADDRNOTAVAIL') return PORTS;
  return code === 'EHOSTUNREACH' ? NOBODY : ROUTES;
}

function lossesOf(facts: TraceFacts, leg: Leg): Problem[] {
  const { candidate, from, outcome } = leg;
  const to = namespaceOf(leg);
  const [start, end] = [labelOf(facts, from), labelOf(facts, to)];
  if (outcome.kind === 'refused') {
    const advice = 'See whether the program refuses strangers.';
    return [{ what: `${end} refuses the connection, though it listens.`, advice }];
  }
  const path = pathBetween(from, to, { overlay: overlayOf(facts), wire: candidate.wire });
  const gap = gapIn(path, facts.sightings, outcome.mark);
  // What was seen between the nodes were the pings.
  if (
    gap?.last?.wire &&
    outcome.replyMs !== undefined &&
    !outcome.lost &&
    suspectsAt(facts, gap).length === 0
  ) {
    return [protocolProblem(betweenNodes(facts, leg), facts.target.protocol)];
  }
  if (gap?.last) return lossProblems(facts, gap, networkOf(facts));
  const reason = FAILURES[outcome.code ?? ''] ?? outcome.code ?? 'no answer';
  return [
    { what: `${start} cannot send to ${end} (${candidate.address}): ${reason}.`, advice: ROUTES },
  ];
}

/** The namespace that has the bridges of the network, when it is an overlay. */
function overlayOf(facts: TraceFacts): string | undefined {
  const network = networkOf(facts);
  return network?.isOverlay ? network.netns : undefined;
}

/** What a client's packets pass on their way to a balancer, or out of their node. */
function spotsTo({ destination, entry, from }: TraceFacts): NodeNamespace[] {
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
