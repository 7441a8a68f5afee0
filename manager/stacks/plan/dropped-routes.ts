// Warns when a deploy removes a route that a command added: nothing in the file's history shows that removal.

import type { Steps } from '../../../common/async/time-slices.ts';
import { storedRoutes } from '../../../common/edge/routes/label.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import { wording } from '../../../common/remedies/advise.ts';
import { StackEntry_Action as Action, type StackEntry } from '../../../proto/gen/swarm/stacks.ts';
import { findByName } from '../../admission/stack/specs.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { remedySubject } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { contentOf, findStack, serviceOf } from '../../model/specs/stack-content.ts';
import type { PlanContext } from '../plan-context.ts';
import { isSuccessful } from '../revisions.ts';

export function* droppedRouteWarnings(
  context: PlanContext,
  entries: readonly StackEntry[],
): Steps<string[]> {
  const wanted = new Set(entries.flatMap(routeNames));
  const warnings: string[] = [];
  for (const { spec, literalLabels } of entries.map(serviceOf)) {
    yield;
    const name = nameOf(spec);
    const stored = findByName(context.tx, 'service', name)?.spec;
    const dropped = storedRoutes(stored?.annotations?.labels).filter(
      (route) => !wanted.has(routeName(route)),
    );
    if (dropped.length === 0) continue;
    const declared = yield* declaredRoutes(context, name);
    const service = remedySubject({ spec, stackStamp: { literalLabels } });
    for (const route of dropped.filter((one) => !declared.has(routeName(one)))) {
      const remedy = wording({ action: 'add-route', service, route });
      warnings.push(
        `service ${name}: the deploy removes route ${routeName(route)}, which is not in the file. To keep it, ${remedy}`,
      );
    }
  }
  return warnings;
}

/** The routes that files gave the service, from its last successful deploy on. */
function* declaredRoutes({ tx, stack }: PlanContext, name: string): Steps<Set<string>> {
  const declared: string[] = [];
  for (const revision of findStack(tx, stack)?.revisions.toReversed() ?? []) {
    const entry = contentOf(tx, revision).entries.find(
      ({ action, service }) => action !== Action.KEEP && nameOf(service?.spec) === name,
    );
    yield;
    if (!entry) continue;
    declared.push(...routeNames(entry));
    if (isSuccessful(revision)) break;
  }
  return new Set(declared);
}

function routeNames({ service }: StackEntry): string[] {
  return routesOf(service?.spec).map(routeName);
}
