import type { Advice } from '../../../common/api/health/remedies.ts';
import { advise } from '../../../common/remedies/advise.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ListenStatus } from '../../../proto/gen/swarm/types.ts';
import { changeRoutes } from '../specs/remedy-subject.ts';
import { routesOf } from './hosts.ts';

/** Erlang's port mapper and RabbitMQ's cluster port, which open long before the server's own. */
const RUNTIME_PORTS = ['4369/tcp', '25672/tcp'];

/** What to do about a routed port that a task has never opened; undefined if its listeners give no clue. */
export function routedPortRemedy(
  service: Service,
  port: number,
  status: ListenStatus,
): Advice | undefined {
  if (status.loopback.includes(`${port}/tcp`)) {
    return advise`Configure the server to listen on 0.0.0.0 or [::]: a route does not reach loopback.`;
  }
  const routesTo = (spec: ServiceSpec | undefined) =>
    routesOf(spec).filter((route) => route.port === port);
  // After a rollback, only the previous spec has the routes of the failed tasks.
  const routes = [service.spec, service.previousSpec].map(routesTo).find((some) => some.length > 0);
  const found = [...status.unpublished, ...status.open].find(
    (one) => one.endsWith('/tcp') && !RUNTIME_PORTS.includes(one),
  );
  if (!routes || !found) return undefined;
  const remedy = changeRoutes(service, routes, { port: Number.parseInt(found, 10) });
  return advise`If ${found} is the port for clients, route to it instead of ${port}/tcp: ${remedy}.`;
}
