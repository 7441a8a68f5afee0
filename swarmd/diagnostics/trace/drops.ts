import type { Problem } from '../problems.ts';
import type { TraceFacts } from './facts.ts';
import { isSame, labelOf } from './labels.ts';
import type { Gap } from './path.ts';

/** Every nftables table of swarmd has this name. */
const OWN_TABLE = /table (ip6?|bridge) swarm$/;
const COUNTER = /counter packets \d+ bytes \d+ ?/;

type Seen = TraceFacts['sightings'][number];

const ENDS: readonly Seen['at'][] = ['dropped', 'diverted'];

/** The rules that dropped or diverted packets with a mark, or those between nodes that they were in. */
export function dropsOf(facts: TraceFacts, mark: number): Problem[] {
  const drops = facts.sightings.filter(
    ({ at, mark: its }) => ENDS.includes(at) && (its === mark || its === undefined),
  );
  return drops.map((seen) => dropTrouble(facts, seen));
}

/** Whatever dropped something meanwhile, and is not known to drop strangers all the time. */
export function allDrops(facts: TraceFacts): Problem[] {
  const drops = facts.sightings.filter(
    ({ at, by }) => at === 'dropped' || (at === 'suspected' && by?.see !== undefined),
  );
  return drops.map((seen) => dropTrouble(facts, seen));
}

/**
 * What the kernel cannot follow packets through, and that dropped something where one got lost. A firewall drops
 * strangers all the time: its rules count only for what got lost inside a place, and not on its way to the next.
 */
export function suspectsAt(facts: TraceFacts, { last, next }: Gap): Problem[] {
  const places = [next, ...(last ? [last] : [])];
  const isInside = last !== undefined && isSame(last, next);
  const suspects = facts.sightings.filter(
    (one) =>
      one.at === 'suspected' &&
      places.some((place) => isSame(one, place)) &&
      (isInside || one.by?.see !== undefined),
  );
  return suspects.map((seen) => dropTrouble(facts, seen));
}

/** Rules that may have refused a packet. One that was delivered has passed them, whatever else they dropped. */
export function rejectersAt(facts: TraceFacts, gap: Gap, mark: number): Problem[] {
  const isDelivered = facts.sightings.some(
    (one) => one.at === 'delivered' && one.mark === mark && !one.isReply,
  );
  const sightings = facts.sightings.filter(({ by }) => by?.rule.includes('-j REJECT'));
  return isDelivered ? [] : suspectsAt({ ...facts, sightings }, gap);
}

function dropTrouble(facts: TraceFacts, seen: Seen): Problem {
  const where = labelOf(facts, seen);
  const { chain = '', rule = '', see } = seen.by ?? {};
  if (see) {
    const inside = seen.netns ? `ip netns exec ${seen.netns} ` : '';
    return {
      what: `The ${chain} on ${where} drops packets.`,
      advice: `See there ${inside}${see}, and remove what drops them.`,
    };
  }
  const words = rule.replace(COUNTER, '').trim();
  if (OWN_TABLE.test(chain)) {
    return {
      what: `swarmd itself does not let it pass on ${where} (${words || chain}).`,
      advice:
        'Containers are reached over a network that both ends are on, or by a published port.',
    };
  }
  if (seen.at === 'diverted') {
    const what = `The rule "${words}" in ${chain} on ${where} leads the packets elsewhere.`;
    return { what, advice: 'Remove the rule, or have the program that made it use another port.' };
  }
  const what = words ? `The rule "${words}" in ${chain}` : `The policy of ${chain}`;
  const kind = seen.mark === undefined && seen.source ? 'packets between the nodes' : 'the packets';
  const ends = seen.source ? `, from ${seen.source} to ${seen.destination}` : '';
  return {
    what: `${what} on ${where} drops ${kind}${ends}.`,
    advice: words
      ? 'Remove the rule, or put one ahead of it that accepts them.'
      : 'Add a rule to the chain that accepts them.',
  };
}
