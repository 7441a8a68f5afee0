// The routes that pass between a stack and services that its rollout does not write.
import type { Steps } from '../../../common/async/time-slices.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import type { TakenRoute } from '../../../proto/gen/swarm/routes.ts';
import type { StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import { withoutRoutes } from '../../admission/routes/derive.ts';
import { refuseDroppingTakenRoutes } from '../../admission/routes/handovers.ts';
import { claimsOfRoute } from '../../model/routes/handovers.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { serviceOf } from '../../model/specs/stack-content.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { PlanContext } from '../plan-context.ts';
import { lostRoutes } from '../routes.ts';
import type { Fate } from './handover.ts';
import { withAdmission } from './limits.ts';

/** For `--take-routes`. The rollout itself orders the handovers among the services that it writes or prunes. */
export function* withTakenRoutes(
  { tx, stack }: PlanContext,
  planned: ReadonlyMap<string, StackEntry>,
  fateOf: (name: string) => Fate,
): Steps<ReadonlyMap<string, StackEntry>> {
  const deployed = new Set([...planned.values()].map(({ service }) => nameOf(service?.spec)));
  const entries = new Map<string, StackEntry>();
  for (const [key, entry] of planned) {
    const { spec } = serviceOf(entry);
    const takenRoutes = routesOf(spec).flatMap((route): TakenRoute[] => {
      const services = claimsOfRoute(tx, route).map(({ service }) => service);
      if (services.some((one) => nameOf(one.spec) === nameOf(spec))) return [];
      const holder = services.find((one) => {
        const name = nameOf(one.spec);
        if (stackOf('service', one) !== stack) return true;
        return !deployed.has(name) && fateOf(name).kind !== 'pruned';
      });
      return holder ? [{ route: routeName(route), holder: nameOf(holder.spec) }] : [];
    });
    entries.set(key, takenRoutes.length > 0 ? withAdmission(entry, { takenRoutes }) : entry);
    yield;
  }
  return entries;
}

export function takenRoutesOf({ admission }: StackEntry): readonly TakenRoute[] {
  return admission?.takenRoutes ?? [];
}

export function withoutEntryRoutes(entry: StackEntry, taken: readonly TakenRoute[]): StackEntry {
  const service = serviceOf(entry);
  if (!service.spec || taken.length === 0) return entry;
  const spec = withoutRoutes(service.spec, new Set(taken.map(({ route }) => route)));
  return { ...entry, service: { ...service, spec } };
}

/** A rollback neither takes a route back from another stack, nor drops one that it took. */
export function* withCurrentHolders(
  { tx, stack }: PlanContext,
  target: readonly StackEntry[],
): Steps<{ entries: StackEntry[]; warnings: string[] }> {
  const entries: StackEntry[] = [];
  const warnings: string[] = [];
  for (const entry of target) {
    const lost = lostRoutes(tx, stack, entry.service?.spec);
    entries.push(withoutEntryRoutes(entry, lost));
    for (const { route, holder } of lost)
      warnings.push(
        `route ${route} stays with service ${holder}: to take it back, deploy with --take-routes`,
      );
    yield;
  }
  const kept = new Set(entries.flatMap(({ service }) => routesOf(service?.spec)).map(routeName));
  for (const service of tx.find('service', { stack }))
    yield refuseDroppingTakenRoutes(service, kept);
  return { entries, warnings };
}
