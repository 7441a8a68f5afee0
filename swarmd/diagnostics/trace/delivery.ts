import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type { Listener } from '../../../netdriver/index.ts';
import type { Leg, TraceFacts } from './facts.ts';
import { HOST, isSame, namespaceOf } from './labels.ts';
import { portText } from './target.ts';

/** An IPv6 wildcard socket also accepts IPv4. */
const ANYWHERE = { ipv4: ['0.0.0.0', '::'], ipv6: ['::'] } as const;

/** A UDP datagram needs no reply: delivery to a listening socket counts as success. */
export function isReached(facts: TraceFacts, leg: Leg): boolean {
  const { kind, mark } = leg.outcome;
  if (leg.isPaused) return false;
  if (kind !== 'silent') return kind === 'answered';
  const { port, protocol } = facts.target;
  if (port === 0 || protocol !== 'udp' || isNotListening(facts, leg)) return false;
  if (isReturnPathBlocked(facts, leg)) return false;
  const location = namespaceOf(leg);
  return facts.events.some(
    (one) => one.at === 'delivered' && one.mark === mark && isSame(one, location),
  );
}

/** A silent server may have replied, if a rule drops all return traffic from its node. */
function isReturnPathBlocked(
  { events }: TraceFacts,
  { candidate: { wire }, outcome }: Leg,
): boolean {
  if (!wire || outcome.replyMs !== undefined) return false;
  return events.some(
    ({ at, destination, mark, source }) =>
      at === 'dropped' &&
      mark === undefined &&
      source === wire.destination &&
      destination === wire.source,
  );
}

/** Whether the client's datagram was dropped, or reached no backend although all were watched. */
export function isDatagramLost(facts: TraceFacts, mark: number): boolean {
  const { entry, legs, events, untried } = facts;
  const own = events.filter((one) => one.mark === mark);
  if (own.some(({ at }) => at === 'dropped')) return true;
  if (entry?.elsewhere) return true;
  const ends = entry?.program ? [{ nodeId: entry.nodeId, netns: HOST }] : legs.map(namespaceOf);
  if (own.length === 0 || ends.length === 0 || untried > 0) return false;
  return !own.some((one) => one.at === 'delivered' && ends.some((end) => isSame(one, end)));
}

/** Whether no socket listens on the backend's address and port. */
export function isNotListening(
  { target: { port, protocol } }: Pick<TraceFacts, 'target'>,
  leg: Leg,
): boolean {
  const { address, targetPort } = leg.candidate;
  const anywhere: readonly string[] = ANYWHERE[address.includes(':') ? 'ipv6' : 'ipv4'];
  const { endpoints = [], primaryAddress } = leg.netState ?? {};
  const isPublished =
    !address.includes(':') && endpoints.every((one) => one.isIngress || one.address !== address);
  const reached = [...anywhere, address, isPublished && primaryAddress];
  const listening = (one: Listener) =>
    one.protocol === protocol && one.port === targetPort && reached.includes(one.address);
  return port > 0 && !(leg.netState?.listeners ?? []).some(listening);
}

export function notListeningProblem({ target: { protocol } }: TraceFacts, leg: Leg): Problem {
  const { address: wanted, name, targetPort: port } = leg.candidate;
  const isIpv6 = wanted.includes(':');
  const own = (leg.netState?.listeners ?? []).filter((one) => one.protocol === protocol);
  const elsewhere = own.filter((one) => one.port === port).map(({ address }) => address);
  const text = portText({ port, protocol });
  if (elsewhere.length > 0) {
    return {
      what: `${name} listens on ${text} only at ${elsewhere.join(', ')}.`,
      advice: `Configure the server to listen on ${isIpv6 ? '::' : '0.0.0.0'}.`,
    };
  }
  const ports = [...new Set(own.map((one) => one.port))].sort((a, b) => a - b);
  const others = ports.map((one) => portText({ port: one, protocol })).join(', ');
  return {
    what: `${name} is not listening on ${text}${others ? `; it listens on ${others}` : ''}.`,
    advice: others
      ? 'Use one of those ports, or configure the server to listen on this one.'
      : 'Check that the server has started, and which port it uses: swarmctl logs',
  };
}
