import type { Steps } from '../../../common/async/time-slices.ts';
import { matchingRoute } from '../../../common/edge/routes/target.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import type { RollbackKind } from '../../admission/rollback-kind.ts';
import { keptRuleWarnings, withCurrentRules } from '../../admission/service/route-rollback.ts';
import { byName, findByName } from '../../admission/stack/specs.ts';
import { claimOf, claimsOfHost, routesOf } from '../../model/routes/hosts.ts';
import { namesakeOf } from '../../model/routes/task-targets.ts';
import { asDeployed } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { PlanContext } from '../plan-context.ts';

/** The entries of an earlier revision, with the parts of their routes that a rollback does not undo. */
export function* withCurrentRouteRules(
  { tx, stack }: PlanContext,
  restored: readonly StackEntry[],
  kind: RollbackKind,
): Steps<{ entries: StackEntry[]; warnings: string[] }> {
  const entries: StackEntry[] = [];
  const warnings: string[] = [];
  const wanted = restored.flatMap(({ service }) => routesOf(service?.spec));
  for (const entry of restored) {
    const service = serviceOf(entry);
    const previous = service.spec;
    if (!previous?.routing) {
      entries.push(entry);
      continue;
    }
    const stored = findByName(tx, 'service', nameOf(previous));
    const hosts = new Set(routesOf(previous).map(({ host }) => host));
    // The newest claim of a route has its current rules, even if its service never got to serve it.
    const claims = [...hosts]
      .flatMap((host) => claimsOfHost(tx, host))
      .filter((one) => stackOf('service', one.service) === stack)
      .sort((a, b) => claimOf(b).rank - claimOf(a).rank);
    const newest = claims.map(({ route }) => route);
    const peers = claims.filter((one) => one.service !== stored).map(({ route }) => route);
    // A route that returns to another service is not this one's to keep.
    const own = routesOf(stored?.spec)
      .filter((route) => namesakeOf(route, routesOf(previous)) || !namesakeOf(route, wanted))
      .map((route) => namesakeOf(route, newest) ?? route);
    const orphans = peers.filter((route) => {
      const outer = !namesakeOf(route, wanted) && matchingRoute(wanted, route);
      return outer && routesOf(previous).includes(outer);
    });
    const spec = byName(tx, withCurrentRules(tx, previous, { own, peers, orphans }, kind));
    entries.push({ ...entry, service: { ...service, spec } });
    warnings.push(...keptRuleWarnings(previous, asDeployed({ spec })));
    yield;
  }
  return { entries, warnings };
}
