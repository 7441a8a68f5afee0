import { groupBy } from '../../../../../common/base/group-by.ts';
import { parseRoute } from '../../../../../common/edge/routes/parse.ts';
import type { RouteTable } from '../../../../../netdriver/proxy/types.ts';
import {
  EntryListeners,
  type HostRoute,
  type Route,
  type VirtualHost,
} from '../../../../../proto/gen/swarm/routes.ts';

/** The password is `secret`. */
const HTPASSWD = 'ann:$5$salt$kpa26zwgX83BPSR8d7w93OIXbFt/d3UOTZaAu5vsTM6\n';

/** `changes` bypass the parser's validation. */
export function route(text: string, serviceId = 'a', changes: Partial<Route> = {}): HostRoute {
  const parsed = parseRoute(text);
  const resolved = { ...parsed, tls: parsed.tls || 'off', ...changes };
  return {
    route: resolved,
    serviceId,
    serviceName: serviceId,
    previousPort: 0,
    htpasswd: HTPASSWD,
  };
}

export interface TableOptions {
  readonly listeners?: Partial<EntryListeners>;
  readonly hosts?: Readonly<Record<string, Partial<VirtualHost>>>;
}

export function tableOf(routes: readonly HostRoute[], options: TableOptions = {}): RouteTable {
  const listeners = EntryListeners.create({ httpPort: 80, httpsPort: 443, ...options.listeners });
  const hosts = new Map<string, VirtualHost>();
  for (const [host, own] of groupBy(routes, (entry) => entry.route?.host ?? '')) {
    hosts.set(host, {
      host,
      routes: own,
      certificate: undefined,
      answersChallenges: false,
      ...options.hosts?.[host],
    });
  }
  return { settings: { listeners, acmeThumbprint: 'thumb-print' }, hosts };
}
