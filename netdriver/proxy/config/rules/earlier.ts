import type { Route } from '../../../../common/edge/routes/route.ts';
import { pathRulesKey, type RouteTarget } from '../../../../common/edge/routes/target.ts';
import { mainBackendsOf } from '../companions.ts';
import { activeSplit, serversOf } from '../servers.ts';
import { digest, FILES, literal, when } from '../syntax.ts';
import type { Backend, KnownTask } from '../types.ts';

// HAProxy rewrites a path before it picks a server. So while versions differ in that, each has a main
// backend of its own, and the frontend picks one in proportion to their tasks.

const IS_PICKED = '{ var(txn.earlier) -m found }';

/** After the canary's rule, which overrides it. */
export const USE_EARLIER_RULE = `use_backend %[var(txn.earlier)] if ${IS_PICKED}`;

/** For the map of splits: the percentage that each earlier backend takes of the requests that those before it leave. */
export function earlierShares(
  route: Backend,
  tasks: readonly KnownTask[],
): [backendName: string, share: string][] {
  const backends = mainBackendsOf(route);
  if (backends.length === 1) return [];
  const counts = backends.map((backend) => serversOf(backend, tasks).length);
  let left = counts.reduce((sum, count) => sum + count);
  // The requests that wake a service in mid-canary wait for its stable version.
  if (left === 0 && activeSplit(route.source)) counts[1] = left = 1;
  return backends.slice(1).map(({ name }, index) => {
    const count = counts[index + 1] ?? 0;
    const rounded = Math.min(99, Math.ceil((100 * count) / left));
    const share = count === 0 ? 0 : count === left ? 100 : rounded;
    left -= count;
    return [name, String(share)];
  });
}

/** Frontend rules that set `txn.earlier`. They precede those of splits, which skip all later ones. */
export function earlierRules(route: Backend, directory: string): string[] {
  const [, ...earlier] = mainBackendsOf(route);
  const cookie = route.source.route?.stickyCookie;
  const isOpen = `{ var(txn.backend) -m str ${route.name} } !${IS_PICKED}`;
  return earlier.flatMap(({ name }, index) => {
    const pick = (condition: string) =>
      `http-request set-var(txn.earlier) str(${name}) if ${isOpen} ${condition}`;
    const isSticky = `{ req.cook(${cookie}) -m found }`;
    const others = [route, ...earlier.slice(index + 1)].flatMap(({ target }) => target ?? []);
    return [
      `http-request set-var(req.earlier) str(${name}),map_str(${directory}/${FILES.splits},0) if ${isOpen}`,
      pick('{ var(req.earlier) -m int 100 }'),
      pick(`{ rand(100),sub(req.earlier) lt 0 }${cookie ? ` !${isSticky}` : ''}`),
      // A client without the second cookie got its task before the versions differed.
      ...when(
        cookie,
        pick(
          `{ var(req.earlier) -m int gt 0 } ${isSticky} !{ req.cook(${cookie}_paths) -m str ${others.map(tagOf).join(' ')} }`,
        ),
      ),
    ];
  });
}

/** A backend rule. A sticky cookie names only a task, so a second one leads the client to that task's backend. */
export function pathsCookieRule({ stickyCookie, path }: Route, target: RouteTarget): string {
  const cookie = `${stickyCookie}_paths=${tagOf(target)}; Path=${path}; HttpOnly; SameSite=Lax`;
  return `http-response add-header set-cookie ${literal(cookie)}`;
}

function tagOf(target: RouteTarget): string {
  return digest(pathRulesKey(target)).slice(0, 8);
}
