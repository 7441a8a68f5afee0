// Which hosts a deployer may route. The paths of a host share its cookies, certificate and HSTS policy.
import { groupBy } from '../../../common/base/group-by.ts';
import { type Route, wildcardOf } from '../../../common/edge/routes/route.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { RouteList, RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import { describeOwner, owningStack } from '../../model/owners.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { grantedDomains, inDomains } from '../../model/stack-limits/domains.ts';
import type { ReadTx } from '../../store/types.ts';
import { namedSourceOf } from '../routes/hosts.ts';
import { fileViolations } from './ownership.ts';
import { asPrivilege, each, fields, harmless, type Rule } from './rules.ts';
import { type Context, owns } from './scope.ts';

/** Another capability than a container's secret: a route does not let the tasks read it. */
const secret: Rule<RouteSecret | undefined> = (reference, context) =>
  reference
    ? asPrivilege(
        { capability: 'route secret', value: reference.name },
        fileViolations(context, 'secret', reference.id, reference.name),
      )
    : [];

/** `routedHostViolations` judges the host, the path, and the options that affect the whole host. */
export const routingFields = fields<RouteList>({
  routes: each(
    fields<Route>({
      host: harmless,
      path: harmless,
      port: harmless,
      tls: harmless,
      cert: secret,
      h2c: harmless,
      https: harmless,
      stripPrefix: harmless,
      rewritesRedirects: harmless,
      redirect: harmless,
      timeoutMs: harmless,
      idleTimeoutMs: harmless,
      maxBodyBytes: harmless,
      stickyCookie: harmless,
      allow: harmless,
      basicAuth: secret,
      hstsSeconds: harmless,
      checkPath: harmless,
    }),
  ),
});

/** `kept`: the routes that the service has, or takes over from its stack. */
export function* routedHostViolations(
  context: Context,
  routes: readonly Route[],
  kept: readonly Route[],
): Iterable<string> {
  const { tx, stack } = context;
  const isForeign = (service: Service) => !owns(context, owningStack('service', service));
  const added: string[] = [];
  for (const [host, wanted] of groupBy(routes, (route) => route.host)) {
    const users = tx.find('service', { routeHost: host });
    const own = users.filter((user) => stack && owningStack('service', user) === stack);
    // Admission refuses these without `--take-routes`.
    const takeable = users
      .filter((user) => !isForeign(user))
      .flatMap(({ spec }) => routesOf(spec))
      .filter(({ path }) => wanted.some((route) => route.path === path));
    const held = [...kept, ...takeable, ...own.flatMap(({ spec }) => routesOf(spec))].filter(
      (route) => route.host === host,
    );
    const other = users.find(isForeign);
    if (held.length === 0) added.push(host);
    else if (other) yield* sharedHostViolations(tx, wanted, held, other);
  }
  const taken = takenHosts(tx, added, isForeign);
  yield* taken.values();
  yield* domainViolations(
    context,
    added.filter((host) => !taken.has(host)),
  );
}

/** By host, why it overlaps a host of a foreign service: exactly, or through either one's wildcard. */
export function takenHosts(
  tx: ReadTx,
  hosts: readonly string[],
  isForeign: (service: Service) => boolean,
): Map<string, string> {
  const taken = new Map<string, string>();
  const note = (host: string, other: string, service: Service) => {
    const overlap = other === host ? '' : ` overlaps ${other}, which`;
    taken.set(host, `host ${host}${overlap} belongs to ${ownerOf(service)}`);
  };
  const wildcards = new Set(hosts.filter((host) => host.startsWith('*')));
  const routed = wildcards.size > 0 ? tx.find('service', { hasRoutes: true }) : [];
  for (const service of routed.filter(isForeign)) {
    for (const { host } of routesOf(service.spec))
      if (wildcards.has(wildcardOf(host))) note(wildcardOf(host), host, service);
  }
  for (const host of hosts) {
    for (const routeHost of [wildcardOf(host), host]) {
      const service = tx.find('service', { routeHost }).find(isForeign);
      if (service) note(host, routeHost, service);
    }
  }
  return taken;
}

function* sharedHostViolations(
  tx: ReadTx,
  wanted: readonly Route[],
  held: readonly Route[],
  other: Service,
): Iterable<string> {
  const sources = new Set([undefined, ...held.map((route) => namedSourceOf(tx, route))]);
  for (const route of wanted) {
    const host = `host ${route.host}, which is shared with ${ownerOf(other)}`;
    if (!held.some(({ path }) => path === route.path))
      yield `it adds the path ${route.path} to ${host}`;
    if (!sources.has(namedSourceOf(tx, route))) yield `it sets the certificate of ${host}`;
    if (route.hstsSeconds && !held.some(({ hstsSeconds }) => hstsSeconds === route.hstsSeconds))
      yield `it sets HSTS for ${host}`;
  }
}

function* domainViolations({ tx, stack }: Context, hosts: readonly string[]): Iterable<string> {
  const granted = grantedDomains(tx, stack);
  const missing = hosts.filter((host) => !inDomains(granted, host));
  if (missing.length === 0) return;
  // The option replaces the list, so the command repeats the granted domains.
  const domains = new Set([...granted, ...missing.map((host) => host.replace(/^\*\./, ''))]);
  const problem = stack
    ? `is outside the domains of stack ${stack}`
    : 'can be granted only to a service in a stack';
  yield `host ${missing[0]} ${problem} (an admin can run "swarmctl stack limits set ${stack || 'STACK'} --domains ${[...domains].join()}")`;
}

function ownerOf(service: Service): string {
  return describeOwner(owningStack('service', service));
}
