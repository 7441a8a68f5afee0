import type { Problem } from '../../../common/api/health/diagnostics.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { recurringDrift } from '../problems.ts';
import type { NodeNamespace, TraceFacts } from './facts.ts';
import { HOST, isSame, labelOf, networkOf } from './labels.ts';
import { misrouteProblem } from './misroutes.ts';
import { namespacesOf } from './namespaces.ts';

/** Repairs this recent may explain a failure that the user just saw. */
const RECENT_MS = 60_000;
const NOTES_MAX = 5;
/** State repaired this recently was missing while the probes were sent. */
const FRESH_MS = 5_000;

type Repaired = TraceFacts['past'][number];

const isFresh = ({ agoMs }: Repaired): boolean => agoMs < FRESH_MS;

/** Drift that affected the probes, although swarmd has repaired it. */
export function repairCauses(facts: TraceFacts): Problem[] {
  const byPlace = groupBy(facts.past.filter(isFresh), (one) => placeOf(facts, one));
  return [...byPlace].flatMap(([place, own]) =>
    place === undefined ? [] : recurringDrift(place, own),
  );
}

/** Whether `repairCauses` already reports the drift of a namespace. */
export function isRepairedAt({ past }: TraceFacts, location: NodeNamespace): boolean {
  return past.some((one) => isFresh(one) && isSame(one, location));
}

/** The kernel drops new connections when the conntrack table is full. */
export function exhaustionCauses(facts: TraceFacts): Problem[] {
  return facts.exhaustions.map(({ used, ...location }) =>
    exhaustionProblem(labelOf(facts, location), used),
  );
}

export function exhaustionProblem(place: string, used?: string): Problem {
  return {
    what: `The conntrack table of ${place} is full${used ? ` (${used})` : ''}.`,
    advice:
      'Find the source of the connections (conntrack -L), or raise net.netfilter.nf_conntrack_max.',
  };
}

/** Foreign routes and rules that misroute packets or replies. */
export function misrouteCauses(facts: TraceFacts): Problem[] {
  // Low-MTU interfaces are common on cloud hosts, and explain only the loss of large packets.
  const mtu = networkOf(facts)?.mtu ?? 0;
  const hasLowMtu = facts.legs.some(({ outcome }) => (outcome.largest ?? mtu) < mtu);
  return facts.misroutes
    .filter(({ device }) => hasLowMtu || !device?.is.startsWith('mtu'))
    .map((one) => misrouteProblem(labelOf(facts, one), one));
}

/** Recent repairs on the path, which may explain an earlier failure. */
export function notesOf(facts: TraceFacts): string[] {
  return facts.past
    .filter((one) => one.agoMs < RECENT_MS && placeOf(facts, one))
    .sort((a, b) => a.agoMs - b.agoMs)
    .slice(0, NOTES_MAX)
    .map((one) => {
      const seconds = Math.max(1, Math.round(one.agoMs / 1_000));
      const often = one.times > 1 ? ` (${one.times} times in the last minute)` : '';
      return `${seconds} s ago${often} swarmd repaired ${placeOf(facts, one)}: ${one.what}`;
    });
}

/** Undefined for a namespace that is not on the path. */
function placeOf(facts: TraceFacts, { netns, nodeId }: Repaired): string | undefined {
  const location = { netns, nodeId };
  const isOnPath =
    netns === HOST ? passesHosts(facts) : namespacesOf(facts).some((one) => isSame(one, location));
  return isOnPath ? labelOf(facts, location) : undefined;
}

/** Host rules and bridges do not affect traffic inside an overlay. */
function passesHosts(facts: TraceFacts): boolean {
  const network = networkOf(facts);
  return facts.entry !== undefined || !network?.isOverlay || network.isEsp;
}
