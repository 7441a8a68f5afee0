import { shellWord } from '../../../common/base/text.ts';
import { formatRoute } from '../../../common/edge/routes/format.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { ListenStatus } from '../../../proto/gen/swarm/types.ts';
import { stackOf } from '../../store/index-keys.ts';
import { nameOf } from '../specs/specs.ts';
import { routesOf } from './hosts.ts';

/** What to do about a routed port that a task has never opened; undefined if its listeners give no clue. */
export function routedPortRemedy(
  service: Service,
  port: number,
  status: ListenStatus,
): string | undefined {
  if (status.loopback.includes(`${port}/tcp`)) {
    return 'Configure the server to listen on 0.0.0.0 or [::]: a route does not reach loopback.';
  }
  const routesTo = (spec: ServiceSpec | undefined) =>
    routesOf(spec).filter((route) => route.port === port);
  // After a rollback, only the previous spec has the routes of the failed tasks.
  const routes = [service.spec, service.previousSpec].map(routesTo).find((some) => some.length > 0);
  const found = [...status.unpublished, ...status.open].find((one) => one.endsWith('/tcp'));
  if (!routes || !found) return undefined;
  const flags = routes.map(
    (route) =>
      `--route-add ${shellWord(formatRoute({ ...route, port: Number.parseInt(found, 10) }))}`,
  );
  const args = [...flags, nameOf(service.spec)].join(' ');
  const file = stackOf('service', service) ? ' Make the same change in the Compose file.' : '';
  return `If ${found} is the port for clients, route to it instead of ${port}/tcp: "swarmctl service update ${args}".${file}`;
}
