import { pathRulesKey, type RouteTarget } from '../../../common/edge/routes/target.ts';
import type { HostRoute } from '../../../proto/gen/swarm/routes.ts';
import { targetsOf } from './targets.ts';
import type { Backend, BackendRole } from './types.ts';

export const FALLBACK_SERVER = 'fallback';
export const VIA_FALLBACK = `{ srv_name -m str ${FALLBACK_SERVER} }`;

/** A prefix is kept, stripped, or stripped with rewritten redirects. The names are fixed, so that counters outlast a reload. */
const EARLIER_SUFFIXES = ['earlier1', 'earlier2'];

export function hasFallback({ canaryHeader, holdsRequests }: HostRoute): boolean {
  return Boolean(canaryHeader || holdsRequests);
}

/** `name` is that of a main backend. */
export function companionName(name: string, role: Exclude<BackendRole, 'main'>): string {
  return `${name}_${role}`;
}

/** The further main backends of route `name`, for the earlier versions that treat paths in another way. */
export function earlierBackendsOf(
  name: string,
  source: HostRoute,
): { name: string; target: RouteTarget }[] {
  const [, ...others] = new Map(targetsOf(source).map((one) => [pathRulesKey(one), one])).values();
  return EARLIER_SUFFIXES.flatMap((suffix, index) =>
    others[index] ? { name: `${name}_${suffix}`, target: others[index] } : [],
  );
}

/** The backends that may count a route's requests. The fallback sees each of its requests a second time. */
export function countingNames({ name }: Pick<Backend, 'name'>): string[] {
  return [name, companionName(name, 'canary'), ...EARLIER_SUFFIXES.map((end) => `${name}_${end}`)];
}

export function withCompanions(backend: Backend): Backend[] {
  return [backend, ...backend.companions];
}

/** A route's backends for stable tasks, starting with its own. */
export function mainBackendsOf(route: Backend): Backend[] {
  return withCompanions(route).filter(({ role }) => role === 'main');
}
