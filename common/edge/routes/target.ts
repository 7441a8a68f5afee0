import type { RouteTarget } from '../../../proto/gen/swarm/routes.ts';
import { matchesPath, type Route, wildcardOf } from './route.ts';

export type { RouteTarget };

export const PROTOCOLS = ['http', 'h2c', 'https'] as const;

export function targetOf(route: Route): RouteTarget {
  const strippedPrefix = route.stripPrefix && route.path !== '/' ? route.path : '';
  return {
    port: route.port,
    protocol: route.h2c ? 'h2c' : route.https ? 'https' : 'http',
    strippedPrefix,
    rewritesRedirects: strippedPrefix !== '' && route.rewritesRedirects === true,
  };
}

export function protocolFields(protocol: string): Pick<Route, 'h2c' | 'https'> {
  return { h2c: protocol === 'h2c', ...(protocol === 'https' && { https: true }) };
}

export function protocolName(protocol: string): string {
  return protocol === 'http' ? 'HTTP/1.1' : protocol === 'h2c' ? 'HTTP/2' : 'HTTPS';
}

/** A route can strip only its whole path, so it does not strip a shorter prefix of `target`. */
export function withTarget(route: Route, target: RouteTarget): Route {
  const { https: _https, rewritesRedirects: _rewrites, ...rest } = route;
  const stripPrefix = target.strippedPrefix === route.path;
  return {
    ...rest,
    port: target.port,
    ...protocolFields(target.protocol),
    stripPrefix,
    ...(stripPrefix && target.rewritesRedirects && { rewritesRedirects: true }),
  };
}

/** Equal for two targets that treat paths alike. */
export function pathRulesKey({ strippedPrefix, rewritesRedirects }: RouteTarget): string {
  return `${strippedPrefix} ${rewritesRedirects}`;
}

export function targetKey(target: RouteTarget): string {
  return `${target.port} ${target.protocol} ${pathRulesKey(target)}`;
}

/** The one of `routes` that gets the requests for a host and path. */
export function matchingRoute(
  routes: readonly Route[],
  { host, path }: Pick<Route, 'host' | 'path'>,
): Route | undefined {
  const served = routes.some((route) => route.host === host) ? host : wildcardOf(host);
  const entries = routes.filter((route) => route.host === served).map((route) => ({ route }));
  return longestMatch(entries, path)?.route;
}

/** Among the routes of one host, the one with the longest prefix of `path`. */
export function longestMatch<T extends { readonly route: Route }>(
  entries: readonly T[],
  path: string,
): T | undefined {
  return entries
    .filter(({ route }) => matchesPath(route.path, path))
    .sort((a, b) => b.route.path.length - a.route.path.length)[0];
}
