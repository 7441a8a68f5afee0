// What a change of routes means for the tasks that already run.

import { isDeepStrictEqual } from 'node:util';
import { failedPrecondition, invalid } from '../../../common/base/errors.ts';
import { routedPortsOf } from '../../../common/edge/routed-ports.ts';
import { type Route, routeName } from '../../../common/edge/routes/route.ts';
import { matchingRoute } from '../../../common/edge/routes/target.ts';
import { withoutPolicy } from '../../../common/remedies/settings.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import { EndpointSpec, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { UpdateConfig_UpdateOrder as UpdateOrder } from '../../../proto/gen/swarm/types.ts';
import { backendsOf } from '../../model/routes/backends.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import {
  exposesOldPort,
  namesakeOf,
  oldVersionsOf,
  targetOfTask,
} from '../../model/routes/task-targets.ts';
import { activeCanary, splitsRequests, stableVersionOf } from '../../model/services/canary.ts';
import { changesTasks } from '../../model/services/dirty.ts';
import { configOf } from '../../model/services/update-config.ts';
import { servingOf } from '../../model/serving.ts';
import { remedySubject } from '../../model/specs/remedy-subject.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { stopFirstVolume } from '../../model/volumes/local-volumes.ts';
import { manyWritersRemedy } from '../../model/volumes/many-writers.ts';
import type { ReadTx } from '../../store/types.ts';
import { withRouting } from './derive.ts';

/** Tasks keep a port that no route needs any longer, until something else replaces them. */
export function withSparePorts(spec: ServiceSpec, stored: ServiceSpec | undefined): ServiceSpec {
  const routed = stored?.endpoint?.routed;
  const wanted = spec.endpoint?.routed;
  if (!stored || !routed || isDeepStrictEqual(routed, wanted)) return spec;
  // A canary may be the one that added the port, and must end with it.
  const isSubset =
    !stored.canary &&
    spec.routing &&
    routedPortsOf(spec.endpoint).every((port) => routed.ports.includes(port));
  const needed = withRouting(stored, routesOf(stored)).endpoint?.routed;
  if (!isSubset && !isDeepStrictEqual(needed, wanted)) return spec;
  const endpoint = { ...(spec.endpoint ?? EndpointSpec.fromPartial({})), routed };
  return changesTasks(stored, { ...spec, endpoint }) ? spec : { ...spec, endpoint };
}

/** An edit of routes alone does not announce the outage that a restart of all tasks is. */
export function refuseRestartForPort(
  tx: ReadTx,
  stored: Service,
  service: Service,
  now: number,
): void {
  const ports = routedPortsOf(stored.spec?.endpoint);
  const port = routedPortsOf(service.spec?.endpoint).find((one) => !ports.includes(one));
  if (!port || ports.length === 0 || !service.spec) return;
  const endpoint = service.spec.endpoint && {
    ...service.spec.endpoint,
    routed: { ports: [...ports] },
  };
  if (changesTasks(stored.spec, { ...service.spec, endpoint })) return;
  const { order, parallelism } = configOf(service);
  const volume = stopFirstVolume(service);
  if (order === UpdateOrder.START_FIRST && !volume) return;
  const serving = servingOf(tx, stored);
  if (parallelism > 0 && serving.tasks.size > parallelism) return;
  const live = routesOf(stored.spec).find(
    (route) =>
      matchingRoute(routesOf(service.spec), route) &&
      backendsOf(tx, { route, service: stored }, serving, now).ready > 0,
  );
  if (!live) return;
  throw failedPrecondition(
    `routing port ${port} replaces the tasks of ${nameOf(service.spec)}, and they stop first: ${routeName(live)} would answer 503 meanwhile`,
    `To accept that, add --force.${volume ? ` A volume has one writer. ${manyWritersRemedy(service, volume)}.` : ''}`,
  );
}

/** `service` has its route claims. */
export function refuseUnservedRoutes(tx: ReadTx, stored: Service, service: Service): void {
  refuseExposedPort(tx, stored, service);
  if (activeCanary(service) && splitsRequests(service)) refuseLostRoute(service);
}

function refuseExposedPort(tx: ReadTx, stored: Service, service: Service): void {
  for (const route of routesOf(service.spec)) {
    const before = namesakeOf(route, routesOf(stored.spec));
    if (!before || !exposesOldPort(route, before)) continue;
    const isStranded = oldVersionsOf(tx, service).some(
      ({ sample, runningTasks }) => runningTasks > 0 && !targetOfTask({ route, service }, sample),
    );
    if (!isStranded) continue;
    throw invalid(
      `route ${routeName(route)} changes its port and admits more clients, which would expose port ${before.port} of the old tasks to them`,
      'Change the port first, and allow or basic-auth in a second update.',
    );
  }
}

/** An added route may wait for the new version: it has no users yet. */
function refuseLostRoute(service: Service): void {
  const stable = stableVersionOf(service);
  const routes = routesOf(service.spec).filter(({ redirect }) => !redirect);
  const isServed = (route: Route) => targetOfTask({ route, service }, stable) !== undefined;
  const unserved = routes.find((route) => !isServed(route));
  const served = new Set(routes.filter(isServed).map(routeName));
  const stays = (route: Route) => route.redirect || served.has(routeName(route));
  if (!unserved || routesOf(stable.spec).every(stays)) return;
  throw invalid(
    `the old version could not serve ${routeName(unserved)} during the canary: its port changes together with its host, path or access rules`,
    `Change the port in an update of its own, or ${withoutPolicy(remedySubject(service), 'canary')}.`,
  );
}
