import type { Listener } from '../../../netdriver/index.ts';
import type { Problem } from '../problems.ts';
import type { Leg, TraceFacts } from './facts.ts';
import { HOST, isSame, namespaceOf } from './labels.ts';
import { portText } from './target.ts';

/** A socket for every address of IPv6 hears those of IPv4 too. */
const ANYWHERE = { ipv4: ['0.0.0.0', '::'], ipv6: ['::'] } as const;

/** A datagram needs no answer: it is enough that it comes to who listens. */
export function isReached(facts: TraceFacts, leg: Leg): boolean {
  const { kind, mark } = leg.outcome;
  if (leg.isPaused) return false;
  if (kind !== 'silent') return kind === 'answered';
  const { port, protocol } = facts.target;
  if (port === 0 || protocol !== 'udp' || isNotListening(facts, leg)) return false;
  if (isWayBackCut(facts, leg)) return false;
  const spot = namespaceOf(leg);
  return facts.sightings.some(
    (one) => one.at === 'delivered' && one.mark === mark && isSame(one, spot),
  );
}

/** A server that is not heard may have answered, where a rule drops all that its node sends back. */
function isWayBackCut({ sightings }: TraceFacts, { candidate: { wire }, outcome }: Leg): boolean {
  if (!wire || outcome.replyMs !== undefined) return false;
  return sightings.some(
    ({ at, destination, mark, source }) =>
      at === 'dropped' &&
      mark === undefined &&
      source === wire.destination &&
      destination === wire.source,
  );
}

/** Whether that of a client was dropped, or did not come to anybody who may get it, though all were watched. */
export function isDatagramLost(facts: TraceFacts, mark: number): boolean {
  const { entry, legs, sightings, untried } = facts;
  const own = sightings.filter((one) => one.mark === mark);
  if (own.some(({ at }) => at === 'dropped')) return true;
  if (entry?.elsewhere) return true;
  const ends = entry?.program ? [{ nodeId: entry.nodeId, netns: HOST }] : legs.map(namespaceOf);
  if (own.length === 0 || ends.length === 0 || untried > 0) return false;
  return !own.some((one) => one.at === 'delivered' && ends.some((end) => isSame(one, end)));
}

/** Nobody would get what is sent to the leg. */
export function isNotListening(
  { target: { port, protocol } }: Pick<TraceFacts, 'target'>,
  leg: Leg,
): boolean {
  const { address, targetPort } = leg.candidate;
  const anywhere: readonly string[] = ANYWHERE[address.includes(':') ? 'ipv6' : 'ipv4'];
  const hears = (one: Listener) =>
    one.protocol === protocol &&
    one.port === targetPort &&
    (anywhere.includes(one.address) || one.address === address);
  return port > 0 && !(leg.station?.listeners ?? []).some(hears);
}

export function notListeningProblem({ target: { protocol } }: TraceFacts, leg: Leg): Problem {
  const { address: wanted, name, targetPort: port } = leg.candidate;
  const isIpv6 = wanted.includes(':');
  const own = (leg.station?.listeners ?? []).filter((one) => one.protocol === protocol);
  const elsewhere = own.filter((one) => one.port === port).map(({ address }) => address);
  const text = portText({ port, protocol });
  if (elsewhere.length > 0) {
    return {
      what: `${name} listens on ${text} at ${elsewhere.join(', ')} alone.`,
      advice: `Have the program listen on ${isIpv6 ? '::' : '0.0.0.0'}.`,
    };
  }
  const ports = [...new Set(own.map((one) => one.port))].sort((a, b) => a - b);
  const others = ports.map((one) => portText({ port: one, protocol })).join(', ');
  return {
    what: `${name} does not listen on ${text}${others ? `, but on ${others}` : ''}.`,
    advice: others
      ? 'Use a port that it listens on, or have the program listen on this one.'
      : 'See whether the program has started, and where it listens: swarmctl logs',
  };
}
