import { errorMessage } from '../../../common/base/errors.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import { type RouteTarget, targetOf } from '../../../common/edge/routes/target.ts';
import type { HostRoute, VirtualHost } from '../../../proto/gen/swarm/routes.ts';
import { backendSection, fallbackSection } from './backend.ts';
import { compileCertificate } from './certificates.ts';
import { companionName, earlierBackendsOf, hasFallback } from './companions.ts';
import { userlistSection } from './rules/basic-auth.ts';
import { pathKey, pathsKey } from './rules/matching.ts';
import { digest, respond, section, when } from './syntax.ts';
import type { Backend, BackendRole, CompiledHost, HaproxyVersion } from './types.ts';
import { invalidOption, invalidPolicy, isHost } from './validate.ts';

const cache = new WeakMap<VirtualHost, { version: HaproxyVersion; compiled: CompiledHost }>();

/**
 * Never throws. Checking a certificate takes milliseconds, so the result is cached by identity:
 * compile many new hosts in slices before `renderConfig`.
 */
export function compileHost(host: VirtualHost, version: HaproxyVersion): CompiledHost {
  const cached = cache.get(host);
  if (cached?.version.major === version.major && cached.version.minor === version.minor)
    return cached.compiled;
  const compiled = {
    host: host.host,
    ...compileRoutes(host, version),
    ...compileCertificate(host),
  };
  cache.set(host, { version, compiled });
  return compiled;
}

function compileRoutes(
  { host, routes, answersChallenges }: VirtualHost,
  version: HaproxyVersion,
): Pick<CompiledHost, 'backends' | 'lines'> {
  const byName = new Map<string, Backend>();
  const byKey = new Map<string, Backend>();
  // An invalid route keeps its path, so that its requests do not fall through to a shorter prefix.
  // It comes last, because it must not take the path of a valid one.
  const all = routes.map((route) => compileRoute(host, route, version));
  for (const backend of all.sort((a, b) => Number(a.error !== '') - Number(b.error !== ''))) {
    if (byName.has(backend.name)) continue;
    const key = pathKey(host, backend.source.route?.path ?? '/');
    const rival = byKey.get(key);
    if (!rival) byKey.set(key, backend);
    byName.set(
      backend.name,
      rival ? refused(backend, backend.error || `its path is that of ${rival.route}`) : backend,
    );
  }
  const backends = [...byName.values()];
  if (!isHost(host)) return { backends, lines: { hosts: [], paths: [], challenges: [] } };
  const only = byKey.size === 1 ? byKey.get(pathKey(host, '/')) : undefined;
  const longestFirst = [...byKey].sort(([a], [b]) => b.length - a.length);
  const lines = {
    hosts: [`${host} ${only?.name ?? pathsKey(host)}`],
    paths: only ? [] : longestFirst.map(([key, { name }]) => `${key} ${name}`),
    challenges: when(answersChallenges, host),
  };
  return { backends, lines };
}

function compileRoute(host: string, source: HostRoute, version: HaproxyVersion): Backend {
  const { route, htpasswd } = source;
  const path = route?.path ?? '/';
  const name = `route_${digest(JSON.stringify([host, path]))}`;
  const identity = { name, route: routeName({ host, path }), source };
  const option = route ? (invalidOption(route, host) ?? invalidPolicy(source)) : 'host';
  if (!route || option)
    return refused(identity, `its option "${option}" is invalid; correct the route`);
  try {
    const userlist = route.basicAuth ? userlistSection(htpasswd) : '';
    const backend = (
      own: string,
      role: BackendRole,
      target: RouteTarget,
      feeders: readonly string[] = [],
    ): Backend => {
      const named = { name: own, routeKey: name, role, source, target };
      const section =
        role === 'fallback'
          ? fallbackSection(named, route, feeders)
          : backendSection(named, route, version);
      return { ...identity, name: own, role, target, companions: [], error: '', userlist, section };
    };
    const fallbackOf = (main: string, target: RouteTarget, others: readonly Backend[] = []) => {
      const feeders = [main, ...others.map((one) => one.name)];
      const own = companionName(main, 'fallback');
      return hasFallback(source) ? [backend(own, 'fallback', target, feeders)] : [];
    };
    const target = targetOf(route);
    const canary = source.canaryHeader
      ? [backend(companionName(name, 'canary'), 'canary', target)]
      : [];
    const earlier = earlierBackendsOf(name, source).flatMap((one) => [
      backend(one.name, 'main', one.target),
      ...fallbackOf(one.name, one.target),
    ]);
    const companions = [...canary, ...fallbackOf(name, target, canary), ...earlier];
    return { ...backend(name, 'main', target), companions };
  } catch (error) {
    return refused(identity, `its basic-auth secret is invalid: ${errorMessage(error)}`);
  }
}

function refused(backend: Pick<Backend, 'name' | 'route' | 'source'>, error: string): Backend {
  return {
    ...backend,
    role: 'main',
    target: undefined,
    companions: [],
    error,
    userlist: '',
    section: section(`backend ${backend.name}`, [respond(503)]),
  };
}
