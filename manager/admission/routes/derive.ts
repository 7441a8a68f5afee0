// Derives `routing` and `endpoint.routed` from the label. Their values in a request are discarded.
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { formatRoutes } from '../../../common/edge/routes/format.ts';
import { parseRoutes } from '../../../common/edge/routes/parse.ts';
import { ROUTES_LABEL, type Route, routeName } from '../../../common/edge/routes/route.ts';
import { mapRouteSecrets, routeSecrets } from '../../../common/edge/routes/secrets.ts';
import type { RouteSecret } from '../../../proto/gen/swarm/routes.ts';
import { EndpointSpec, type ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import { resolveOwned } from '../../model/resolve-owned.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import type { ReadTx } from '../../store/types.ts';

export function routesLabelOf(spec: ServiceSpec | undefined): string {
  return spec?.annotations?.labels[ROUTES_LABEL] ?? '';
}

/** For a client, which sends back what it read: a route keeps the version of a secret that it has. */
export function withClientRoutes(tx: ReadTx, sent: ServiceSpec, stored?: ServiceSpec): ServiceSpec {
  if (routesLabelOf(sent) === routesLabelOf(stored)) return withRouting(sent, routesOf(stored));
  const held = new Map(routesOf(stored).map((route) => [routeName(route), routeSecrets(route)]));
  return withDerivedRoutes(
    sent,
    stored,
    ({ name }, route) =>
      held.get(routeName(route))?.find((secret) => secret.name === name) ??
      findSecret(tx, sent.annotations?.labels[STACK_LABEL], name),
  );
}

/**
 * The label is rewritten if `resolve` renames a secret, so that it always names the exact version. A
 * label that an older release stored as plain text has no effect until its value changes.
 */
export function withDerivedRoutes(
  sent: ServiceSpec,
  stored: ServiceSpec | undefined,
  resolve: (secret: RouteSecret, route: Route) => RouteSecret = (secret) => secret,
): ServiceSpec {
  const label = routesLabelOf(sent);
  const written = !stored?.routing && label === routesLabelOf(stored) ? [] : parseRoutes(label);
  const routes = written.map((route) => mapRouteSecrets(route, (secret) => resolve(secret, route)));
  const isRenamed = formatRoutes(routes) !== formatRoutes(written);
  return isRenamed ? withRoutes(sent, routes) : withRouting(sent, routes);
}

/** Sets the label and the derived fields. */
export function withRoutes(spec: ServiceSpec, routes: readonly Route[]): ServiceSpec {
  const labels = { ...spec.annotations?.labels, [ROUTES_LABEL]: formatRoutes(routes) };
  const annotations = spec.annotations && { ...spec.annotations, labels };
  return withRouting({ ...spec, annotations }, routes);
}

export function withoutRoutes(spec: ServiceSpec, names: ReadonlySet<string>): ServiceSpec {
  const routes = routesOf(spec).filter((route) => !names.has(routeName(route)));
  if (routes.length === routesOf(spec).length) return spec;
  if (routes.length > 0 || !spec.annotations) return withRoutes(spec, routes);
  const { [ROUTES_LABEL]: _, ...labels } = spec.annotations.labels;
  return withRouting({ ...spec, annotations: { ...spec.annotations, labels } }, []);
}

/** Sets only the derived fields. */
export function withRouting(spec: ServiceSpec, routes: readonly Route[]): ServiceSpec {
  if (routes.length === 0 && !spec.routing && !spec.endpoint?.routed) return spec;
  const ports = [...new Set(routes.map(({ port }) => port))].filter(Boolean).sort((a, b) => a - b);
  const routed = ports.length > 0 ? { ports } : undefined;
  const endpoint = spec.endpoint ?? (routed && EndpointSpec.fromPartial({}));
  return {
    ...spec,
    routing: routes.length > 0 ? { routes: [...routes] } : undefined,
    endpoint: endpoint && { ...endpoint, routed },
  };
}

/** `docker stack deploy` prefixes the names of a stack's secrets, but not inside a label. */
function findSecret(tx: ReadTx, stack: string | undefined, name: string): RouteSecret {
  const own = stack ? resolveOwned(tx, stack, 'secret', `${stack}_${name}`) : undefined;
  const found = own && own.stack === stack ? own : resolveOwned(tx, stack, 'secret', name);
  return found ? { name: nameOf(found.object.spec), id: found.object.id } : { name, id: '' };
}
