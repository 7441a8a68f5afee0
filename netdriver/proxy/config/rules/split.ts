import type { HostRoute } from '../../../../proto/gen/swarm/routes.ts';
import { companionName, mainBackendsOf, VIA_FALLBACK } from '../companions.ts';
import { activeSplit, serversOf } from '../servers.ts';
import { FILES, when } from '../syntax.ts';
import type { Backend, KnownTask } from '../types.ts';
import { earlierShares } from './earlier.ts';

// The frontend picks a version, and each version has its own backend. Server weights would be too
// coarse for 1 task beside 500, and a retry could cross from one version to the other unnoticed.

export const NO_SPLIT = '-';
/** In place of a share, while there is no stable task: overrides the header and the cookie. */
const CANARY_ONLY = 101;
/** HAProxy ignores what follows a bar in its cookie, unless that is a date in base64. */
const COOKIE_TAG = '|.';

const IS_CANARY = '{ var(txn.version) -m str canary }';
const IS_CHOSEN = '{ var(txn.version) -m found }';
export const IS_FORCED = '{ var(txn.choice) -m str always never }';
export const IS_SPLIT = '{ var(txn.canary) -m found }';

/** The route's lines in the map of splits, in the order in which to change them. */
export function splitEntries(
  route: Backend,
  tasks: readonly KnownTask[],
): [backendName: string, entry: string][] {
  const entry = canaryEntry(route, tasks);
  const shares = earlierShares(route, tasks);
  return entry ? [...shares, [route.name, entry]] : shares;
}

/** Undefined without a canary policy. */
function canaryEntry(backend: Backend, tasks: readonly KnownTask[]): string | undefined {
  const canary = backend.companions.find(({ role }) => role === 'canary');
  if (!canary) return undefined;
  const { canaryHeader, route } = backend.source;
  const split = activeSplit(backend.source);
  if (!split || serversOf(canary, tasks).length === 0) return NO_SPLIT;
  const hasStable = mainBackendsOf(backend).some((main) => serversOf(main, tasks).length > 0);
  const share = hasStable ? split.share : CANARY_ONLY;
  return [split.canaryId, share, canaryHeader, route?.stickyCookie].join('/');
}

export function canaryIdIn(entry = NO_SPLIT): string | undefined {
  return entry === NO_SPLIT ? undefined : entry.split('/')[0];
}

/** The last frontend rules. They set `txn.canary` and `txn.version` for a route that is split. */
export function splitRules(routes: readonly HostRoute[], directory: string): string[] {
  const splittable = routes.filter(({ canaryHeader }) => canaryHeader);
  const headers = new Set(splittable.map(({ canaryHeader }) => canaryHeader));
  const cookies = new Set(splittable.flatMap(({ route }) => route?.stickyCookie || []));
  const field = (index: number): string => `var(req.split),field(${index},/)`;
  const choose = (version: string, condition: string): string =>
    `http-request set-var(txn.version) str(${version}) if !${IS_CHOSEN} ${condition}`;
  const turns = `${directory}/${FILES.turns}`;
  return when(
    splittable.length > 0,
    `http-request set-var(req.split) var(txn.backend),map_str(${directory}/${FILES.splits})`,
    'http-request allow unless { var(req.split) -m sub / }',
    `http-request set-var(txn.canary) ${field(1)}`,
    `http-request set-var(req.share) ${field(2)}`,
    ...[...headers].map(
      (name) =>
        `http-request set-var(txn.choice) req.hdr(${name}),lower if { ${field(3)} -m str -- ${name} }`,
    ),
    // The first cookie of the name has the longest path, whereas req.cook returns the last.
    ...[...cookies].map(
      (name) =>
        String.raw`http-request set-var(req.sticky) 'req.fhdr(cookie),regsub("^(?:.*?; *)??\Q${name}\E=([^;]*).*","\1")' if { ${field(4)} -m str -- ${name} } { req.cook(${name}) -m found }`,
    ),
    choose('canary', `{ var(req.share) -m int ${CANARY_ONLY} }`),
    choose('canary', '{ var(txn.choice) -m str always }'),
    choose('stable', IS_FORCED),
    choose('canary', '{ var(req.sticky),field(2,.,0),strcmp(txn.canary) eq 0 }'),
    choose('stable', '{ var(req.sticky) -m found }'),
    `http-request allow if ${IS_CHOSEN}`,
    // Each worker starts at random, so that many nodes with few requests also add up to the share.
    `http-request set-var(req.turn) var(txn.backend),map_str_int(${turns})`,
    'http-request set-var(req.turn) rand(10000) unless { var(req.turn) -m found }',
    `http-request set-map(${turns}) %[var(txn.backend)] %[var(req.turn),add(1)]`,
    // A stride of 61 visits 0..99 evenly. It shifts after each 100, or periodic clients could dodge the canary.
    choose('canary', '{ var(req.turn),mul(6101),div(100),mod(100),sub(req.share) lt 0 }'),
    choose('stable', 'TRUE'),
    `use_backend ${companionName('%[var(txn.backend)]', 'canary')} if ${IS_CANARY}`,
  );
}

/** Adds the canary's ID to a sticky cookie, so that the version outlasts the task. */
export function cookieTagRule(cookie: string): string {
  return String.raw`http-after-response replace-header set-cookie '^(\Q${cookie}\E=[0-9a-f]+)(;.*)' '\1${COOKIE_TAG}%[var(txn.canary)]\2' unless ${IS_FORCED} || ${VIA_FALLBACK}`;
}
