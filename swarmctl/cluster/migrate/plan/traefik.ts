// Suggests routes for Traefik's labels. It applies none, since Traefik may still publish ports 80 and 443.

import type { ServiceSpec } from '../../../../common/api/docker/objects.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { shellWord, splitOnce } from '../../../../common/base/text.ts';
import { parseRoute } from '../../../../common/edge/routes/parse.ts';
import { apiSubject } from '../../../../common/remedies/subject.ts';
import { ROUTES_KEY } from '../../../compose/routes.ts';
import { listed, unique } from './scope.ts';
import { type Exposure, exposureOf } from './traefik-entry-points.ts';

/** By lower-case key. */
type Labels = ReadonlyMap<string, string>;

interface Router {
  readonly rule: string;
  /** `HOST` or `HOST/PATH`; empty unless the rule is simple. */
  readonly addresses: readonly string[];
  /** In lower case; empty for the default ones. */
  readonly entryPoints: readonly string[];
  readonly port: string | undefined;
  readonly protocol: string;
  readonly stripped: readonly string[];
  /** Settings without a translation. They may restrict access. */
  readonly others: readonly string[];
}

/** `all` has every service of the source, for Traefik's own. */
export function routeSuggestions(spec: ServiceSpec, all: readonly ServiceSpec[] = []): string[] {
  const { Name = '', Labels = {} } = spec;
  const labels = new Map(Object.entries(Labels).map(([key, value]) => [key.toLowerCase(), value]));
  if (labels.get('traefik.enable') === 'false') return [];
  const routers = [...labels].flatMap(([key, rule]) => {
    const [, protocol, router] = /^traefik\.(http|tcp)\.routers\.([^.]+)\.rule$/.exec(key) ?? [];
    if (router) return modernRouter(labels, `traefik.${protocol}.routers.${router}`, rule);
    const [, prefix] = /^(traefik(?:\.[^.]+)?)\.frontend\.rule$/.exec(key) ?? [];
    return prefix ? legacyRouter(labels, prefix, rule) : [];
  });
  const routed = routers.filter((router) => routesOf(router).length > 0);
  return [
    ...(routed.length > 0 ? [suggestion(spec, routed, all)] : []),
    ...routers
      .filter((router) => routesOf(router).length === 0)
      .map(
        ({ rule }) =>
          `${Name}: no route is suggested for ${rule}, which is not a plain host rule with a port. Keep Traefik for it.`,
      ),
  ];
}

function suggestion(
  spec: ServiceSpec,
  routers: readonly Router[],
  all: readonly ServiceSpec[],
): string {
  const byExposure = groupBy(routers, ({ entryPoints }) => exposureOf(entryPoints, all));
  const routesWith = (exposure: Exposure) =>
    unique(byExposure.get(exposure)?.flatMap(routesOf) ?? []);
  const pointsWith = (exposure: Exposure) =>
    listed(
      unique(
        byExposure
          .get(exposure)
          ?.flatMap(({ entryPoints }) => (entryPoints.length > 0 ? entryPoints : 'default')) ?? [],
      ),
    );
  const open = routesWith('public');
  const restricted = routesWith('private').filter((route) => !open.includes(route));
  const unknown = routesWith('unknown').filter((route) => !restricted.includes(route));
  const others = unique(routers.flatMap((router) => router.others));
  const hasTls = Object.keys(spec.Labels ?? {}).some((key) => /^traefik\..*\.tls(\.|$)/i.test(key));
  const caveats = [
    others.length > 0 && `first add options for ${listed(others)}, which may restrict access`,
    restricted.length > 0 &&
      `Traefik's ${pointsWith('private')} entry point is not public on port 80 or 443, so replace CIDR with its clients`,
    unknown.length > 0 &&
      `routes are public: if Traefik's ${pointsWith('unknown')} entry point is restricted, add allow=CIDR`,
    !hasTls && 'a route redirects to HTTPS unless it has tls=off',
  ].filter(Boolean);
  // The placeholder is invalid, so an unedited paste publishes nothing.
  const routes = unique([...open, ...unknown, ...restricted.map((route) => `${route},allow=CIDR`)]);
  const purpose = `to replace Traefik${caveats.length > 0 ? ` (${caveats.join('; ')})` : ''}`;
  // The next deploy of a file would remove a route that a flag added.
  const key = spec.Labels?.['com.docker.compose.service'] ?? apiSubject(spec).file?.key;
  if (key)
    return `${purpose}, add to service ${key} in the Compose file, and deploy: ${ROUTES_KEY}: ${JSON.stringify(routes).replaceAll('$', () => '$$')}`;
  const flags = routes.map((route) => `--route-add ${shellWord(route)}`);
  return `${purpose}: swarmctl service update ${flags.join(' ')} ${shellWord(spec.Name ?? '')}`;
}

function routesOf({ addresses, port = '', protocol, stripped }: Router): string[] {
  if (
    !/^\d+$/.test(port) ||
    !/^\w+$/.test(protocol) ||
    addresses.some((address) => /[,\s{]/.test(address))
  )
    return [];
  const routes = addresses.map((address) => {
    const strips = stripped.includes(`/${splitOnce(address, '/')[1]}`);
    const options = `${protocol === 'http' ? '' : `,protocol=${protocol}`}${strips ? ',strip-prefix' : ''}`;
    return `${address.replace(/\/$/, '')}:${port}${options}`;
  });
  try {
    for (const route of routes) parseRoute(route);
    return routes;
  } catch {
    return [];
  }
}

/** Traefik 2 and 3. */
function modernRouter(labels: Labels, prefix: string, rule: string): Router {
  const services = [...labels.keys()].flatMap(
    (key) => /^traefik\.http\.services\.([^.]+)\.loadbalancer\.server\.port$/.exec(key)?.[1] ?? [],
  );
  const service = labels.get(`${prefix}.service`) ?? (services.length === 1 ? services[0] : '');
  const setting = (kind: string, name = '', key = '') =>
    labels.get(`traefik.http.${kind}.${name.toLowerCase().replace(/@(docker|swarm)$/, '')}.${key}`);
  const middlewares = commaList(labels.get(`${prefix}.middlewares`));
  const prefixes = (name: string) =>
    commaList(setting('middlewares', name, 'stripprefix.prefixes'));
  return {
    rule,
    addresses: modernAddresses(rule.replace(/\s/g, '')),
    entryPoints: commaList(labels.get(`${prefix}.entrypoints`)?.toLowerCase()),
    port: setting('services', service, 'loadbalancer.server.port'),
    protocol: setting('services', service, 'loadbalancer.server.scheme') ?? 'http',
    stripped: middlewares.flatMap(prefixes),
    others: middlewares.filter(
      (name) =>
        prefixes(name).length === 0 && !setting('middlewares', name, 'redirectscheme.scheme'),
    ),
  };
}

function modernAddresses(rule: string): string[] {
  // `(A||B)&&C` becomes `A&&C||B&&C`.
  const [, group, shared] = /^\(([^&]+)\)(&&[^|]+)$/.exec(rule) ?? [];
  const alternatives = (group ?? rule).split('||').map((text) => {
    const terms = `${text.replace(/^\((.*)\)$/, '$1')}${shared ?? ''}`.split('&&');
    return addressesOf(
      terms.map((term) => /^(\w+)\(([^()]*)\)$/.exec(term.replace(/[`"]/g, ''))?.slice(1) ?? []),
    );
  });
  return alternatives.some(({ length }) => length === 0) ? [] : alternatives.flat();
}

/** Traefik 1: `Host:a,b;PathPrefix:/api`. */
function legacyRouter(labels: Labels, prefix: string, rule: string): Router {
  const terms = rule
    .split(';')
    .filter(Boolean)
    .map((term) => splitOnce(term.trim(), ':'));
  return {
    rule,
    addresses: addressesOf(terms.map(([name, values]) => [name.replace(/Strip$/, ''), values])),
    entryPoints: commaList(
      (
        labels.get(`${prefix}.frontend.entrypoints`) ?? labels.get('traefik.frontend.entrypoints')
      )?.toLowerCase(),
    ),
    port: labels.get(`${prefix}.port`) ?? labels.get('traefik.port'),
    protocol: labels.get(`${prefix}.protocol`) ?? 'http',
    stripped: commaList(terms.find(([name]) => name === 'PathPrefixStrip')?.[1]),
    others: [...labels.keys()].filter(
      (key) => key.startsWith(`${prefix}.frontend.`) && /\.(auth|whitelist)/.test(key),
    ),
  };
}

/** `terms` are the matchers that must all hold, each as its name and its values. */
function addressesOf(terms: readonly (readonly (string | undefined)[])[]): string[] {
  const values = (matcher: string) => commaList(terms.find(([name]) => name === matcher)?.[1]);
  const paths = values('PathPrefix');
  if (terms.length !== (paths.length > 0 ? 2 : 1)) return [];
  return values('Host').flatMap((host) =>
    paths.length > 0 ? paths.map((path) => `${host}${path}`) : host,
  );
}

function commaList(text = ''): string[] {
  return text
    .split(',')
    .map((item) => item.trim())
    .filter(Boolean);
}
