import { routeName } from '../../common/edge/routes/route.ts';
import type { HostRoute, VirtualHost } from '../../proto/gen/swarm/routes.ts';
import type { RouteTable } from './types.ts';

/** Resolves with HAProxy's reason to refuse the input, or with ''. */
type Check<T> = (input: T) => Promise<string>;

interface Verdict {
  /** The host without its refused parts. */
  readonly substitute: VirtualHost;
  /** By route name. */
  readonly errors: ReadonlyMap<string, string>;
}

/** The routes and certificates that HAProxy has refused. A host is tried again when it changes. */
export class Quarantine {
  readonly #verdicts = new WeakMap<VirtualHost, Verdict>();

  /** Returns a table in which refused routes answer 503, and refused certificates are absent. */
  apply(table: RouteTable): RouteTable {
    const hosts = [...table.hosts].map(
      ([name, host]) => [name, this.#verdicts.get(host)?.substitute ?? host] as const,
    );
    return { ...table, hosts: new Map(hosts) };
  }

  errorOf(host: VirtualHost | undefined, route: string): string | undefined {
    return host && this.#verdicts.get(host)?.errors.get(route);
  }

  /** Resolves with the names of the newly quarantined hosts: none if the cause is not a host. */
  async isolate(table: RouteTable, checkTable: Check<RouteTable>): Promise<string[]> {
    const check: Check<readonly VirtualHost[]> = (hosts) =>
      checkTable({ ...table, hosts: new Map(hosts.map((host) => [host.host, host])) });
    if (await check([])) return [];
    const suspects = [...table.hosts.values()].filter((host) => !this.#verdicts.has(host));
    const refused = [...(await bisect(suspects, check)).keys()];
    for (const host of refused)
      this.#verdicts.set(host, await examine(host, (part) => check([part])));
    return refused.map(({ host }) => host);
  }
}

async function examine(host: VirtualHost, check: Check<VirtualHost>): Promise<Verdict> {
  const certificateError = await check({ ...host, routes: [] });
  const refused = await bisect(host.routes, (routes) =>
    check({ ...host, routes, certificate: undefined }),
  );
  const errors = new Map<string, string>();
  for (const source of host.routes) {
    const { route } = source;
    const reason = refused.get(source) ?? (route?.tls === 'off' ? '' : certificateError);
    const part = refused.has(source) ? 'configuration' : 'certificate';
    if (route && reason) errors.set(routeName(route), `HAProxy refuses its ${part}: ${reason}`);
  }
  const routes = host.routes.map((route) => (refused.has(route) ? invalidated(route) : route));
  const certificate = certificateError ? undefined : host.certificate;
  return { substitute: { ...host, routes, certificate }, errors };
}

/** An invalid route keeps its path and answers 503, whereas a missing one would fall through to another. */
function invalidated(source: HostRoute): HostRoute {
  return { ...source, route: source.route && { ...source.route, port: 0, redirect: '' } };
}

/** The items that are refused on their own, with the reasons. */
async function bisect<T>(items: readonly T[], check: Check<readonly T[]>): Promise<Map<T, string>> {
  const reason = items.length > 0 && (await check(items));
  if (!reason) return new Map();
  if (items.length === 1) return new Map(items.map((item) => [item, reason]));
  const middle = items.length >> 1;
  return new Map([
    ...(await bisect(items.slice(0, middle), check)),
    ...(await bisect(items.slice(middle), check)),
  ]);
}
