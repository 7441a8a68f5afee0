import type { Problem } from '../../../common/api/health/diagnostics.ts';
import type { TraceFacts } from './facts.ts';
import { isSame, labelOf } from './labels.ts';
import type { Gap } from './path.ts';

/** Every nftables table of swarmd has this name. */
const OWN_TABLE = /table (ip6?|bridge) swarm$/;
const ALLOW_CHAIN = /^chain allow_lists of table ip6? swarm$/;
const COUNTER = /counter packets \d+ bytes \d+ ?/;

type NodeEvent = TraceFacts['events'][number];

const ENDS: readonly NodeEvent['at'][] = ['dropped', 'diverted'];

/** The rules that dropped or diverted the marked packets, or the underlay packets that carried them. */
export function dropsOf(facts: TraceFacts, mark: number): Problem[] {
  const drops = facts.events.filter(
    ({ at, mark: its }) => ENDS.includes(at) && (its === mark || its === undefined),
  );
  return drops.map((seen) => dropProblem(facts, seen));
}

/** All drops during the trace, except by firewall counters, which also count unrelated traffic. */
export function allDrops(facts: TraceFacts): Problem[] {
  const drops = facts.events.filter(
    ({ at, by }) => at === 'dropped' || (at === 'suspected' && by?.see !== undefined),
  );
  return drops.map((seen) => dropProblem(facts, seen));
}

/**
 * Untraceable filters whose drop counters rose where a packet was lost. Firewalls drop unrelated
 * traffic all the time, so their rules count only for a loss inside a namespace, not between two.
 */
export function suspectsAt(facts: TraceFacts, { last, next }: Gap): Problem[] {
  const places = [next, ...(last ? [last] : [])];
  const isInside = last !== undefined && isSame(last, next);
  const suspects = facts.events.filter(
    (one) =>
      one.at === 'suspected' &&
      places.some((place) => isSame(one, place)) &&
      (isInside || one.by?.see !== undefined),
  );
  return suspects.map((seen) => dropProblem(facts, seen));
}

/** REJECT rules that may have matched. A delivered packet has passed them, whatever else they rejected. */
export function rejectersAt(facts: TraceFacts, gap: Gap, mark: number): Problem[] {
  const isDelivered = facts.events.some(
    (one) => one.at === 'delivered' && one.mark === mark && !one.isReply,
  );
  const events = facts.events.filter(({ by }) => by?.rule.includes('-j REJECT'));
  return isDelivered ? [] : suspectsAt({ ...facts, events }, gap);
}

function dropProblem(facts: TraceFacts, seen: NodeEvent): Problem {
  const where = labelOf(facts, seen);
  const { chain = '', rule = '', see } = seen.by ?? {};
  if (see) {
    const inside = seen.netns ? `ip netns exec ${seen.netns} ` : '';
    return {
      what: `The ${chain} on ${where} drops packets.`,
      advice: `Run ${inside}${see} there, and remove the cause of the drops.`,
    };
  }
  const words = rule.replace(COUNTER, '').trim();
  if (ALLOW_CHAIN.test(chain)) {
    return {
      what: `The client's address is not in the allow list of the published port, so ${where} drops its packets.`,
      advice:
        'Add allow=CIDR for that address to the port, or connect over a network that both share.',
    };
  }
  if (OWN_TABLE.test(chain)) {
    return {
      what: `swarmd's own rules block the packets on ${where} (${words || chain}).`,
      advice: 'A container is reachable only over a shared network or through a published port.',
    };
  }
  if (seen.at === 'diverted') {
    const what = `The rule "${words}" in ${chain} on ${where} redirects the packets.`;
    return { what, advice: 'Remove the rule, or move the program that added it to another port.' };
  }
  const what = words ? `The rule "${words}" in ${chain}` : `The policy of ${chain}`;
  const kind = seen.mark === undefined && seen.source ? 'underlay packets' : 'the packets';
  const ends = seen.source ? `, from ${seen.source} to ${seen.destination}` : '';
  return {
    what: `${what} on ${where} drops ${kind}${ends}.`,
    advice: words
      ? 'Remove the rule, or insert an accept rule before it.'
      : 'Add an accept rule to the chain.',
  };
}
