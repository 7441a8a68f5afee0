import type { RouteTable } from '../../types.ts';
import { section } from '../syntax.ts';

/** Below `/.well-known` (RFC 8615), where no application has a path of that name. */
const HEALTH_PATH = '/.well-known/swarm-health';

/** A frontend rule that precedes the choice of a route's backend. */
export const HEALTH_RULE = `use_backend health if { var(txn.path) -m str ${HEALTH_PATH} }`;

/** Answers the health checks of load balancers, which would flood the access log. */
export function healthSection(table: RouteTable): string {
  const unhealthy = table.unhealthy ?? (lacksKeys(table) ? 'missing-keys' : undefined);
  return section('backend health', [
    'http-request set-log-level silent',
    `http-request return status ${unhealthy ? 503 : 200} content-type text/plain string "${unhealthy ?? 'ok'}\\n" hdr cache-control no-store`,
  ]);
}

function lacksKeys({ settings, hosts }: RouteTable): boolean {
  if (!settings.isKeyless) return false;
  return [...hosts.values()].some(({ routes }) =>
    routes.some(({ route }) => route?.tls !== 'off' || route.basicAuth),
  );
}
