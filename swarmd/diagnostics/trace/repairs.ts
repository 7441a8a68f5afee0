import { type Problem, recurringDrift } from '../problems.ts';
import type { NodeNamespace, TraceFacts } from './facts.ts';
import { HOST, isSame, labelOf, networkOf } from './labels.ts';
import { misrouteProblem } from './misroutes.ts';
import { namespacesOf } from './namespaces.ts';

/** Repairs that may have to do with what somebody noticed just now. */
const RECENT_MS = 60_000;
const NOTES_MAX = 5;
/** What was repaired since then was missing while packets were sent. */
const FRESH_MS = 5_000;

type Repaired = TraceFacts['past'][number];

const isFresh = ({ agoMs }: Repaired): boolean => agoMs < FRESH_MS;

/** What was missing on the way of the packets, though swarmd repairs it. */
export function repairCauses(facts: TraceFacts): Problem[] {
  const found = facts.past.filter(isFresh);
  const places = new Set(found.flatMap((one) => placeOf(facts, one) ?? []));
  return [...places].map((place) =>
    recurringDrift(
      place,
      found.filter((one) => placeOf(facts, one) === place),
    ),
  );
}

/** Whether it is among `repairCauses` what a place lacks. */
export function isRepairedAt({ past }: TraceFacts, spot: NodeNamespace): boolean {
  return past.some((one) => isFresh(one) && isSame(one, spot));
}

/** New connections are thrown away where the kernel can remember no more of them. */
export function exhaustionCauses(facts: TraceFacts): Problem[] {
  return facts.shortages.map(({ used, ...spot }) => exhaustionProblem(labelOf(facts, spot), used));
}

export function exhaustionProblem(place: string, used?: string): Problem {
  return {
    what: `The table of connections of ${place} is full${used ? ` (${used})` : ''}.`,
    advice: 'See who has so many (conntrack -L), or raise net.netfilter.nf_conntrack_max.',
  };
}

/** Routes and rules of others that lead packets, or their answers, elsewhere. */
export function misrouteCauses(facts: TraceFacts): Problem[] {
  // Hosts of clouds have such devices: these explain nothing but that large packets get lost.
  const mtu = networkOf(facts)?.mtu ?? 0;
  const isNarrow = facts.legs.some(({ outcome }) => (outcome.largest ?? mtu) < mtu);
  return facts.detours
    .filter(({ device }) => isNarrow || !device?.is.startsWith('mtu'))
    .map((one) => misrouteProblem(labelOf(facts, one), one));
}

/** Repairs on the way, whose damage may be what somebody noticed. */
export function notesOf(facts: TraceFacts): string[] {
  return facts.past
    .filter((one) => one.agoMs < RECENT_MS && placeOf(facts, one))
    .sort((a, b) => a.agoMs - b.agoMs)
    .slice(0, NOTES_MAX)
    .map((one) => {
      const seconds = Math.max(1, Math.round(one.agoMs / 1_000));
      const often = one.times > 1 ? `, and ${one.times} times within the last minute` : '';
      return `${seconds} s ago${often} swarmd repaired ${placeOf(facts, one)}: ${one.what}`;
    });
}

/** Undefined for what the packets do not pass. */
function placeOf(facts: TraceFacts, { netns, nodeId }: Repaired): string | undefined {
  const spot = { netns, nodeId };
  const isOnWay =
    netns === HOST ? passesHosts(facts) : namespacesOf(facts).some((one) => isSame(one, spot));
  return isOnWay ? labelOf(facts, spot) : undefined;
}

/** Inside an overlay the rules and bridges of hosts do not matter. */
function passesHosts(facts: TraceFacts): boolean {
  const network = networkOf(facts);
  return facts.entry !== undefined || !network?.isOverlay || network.isEsp;
}
