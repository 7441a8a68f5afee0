import type { Route } from '../../../proto/gen/swarm/routes.ts';
import type { TlsMode } from '../../api/routes.ts';

export type { Route };

/** A service's routes, separated by white space or semicolons. */
export const ROUTES_LABEL = 'swarm.routes';
export const ROUTES_FEATURE_LEVEL = 3;
/** From this level on, a route's target belongs to a version, and a certificate to its host. */
export const ROUTE_LIFETIMES_FEATURE_LEVEL = 4;

export const TLS_MODES = ['acme', 'internal', 'secret', 'off'] as const satisfies TlsMode[];
/** Keeps a heartbeat under its size limit. */
export const PROXY_ERROR_LENGTH_MAX = 500;

export const ACME_CHALLENGE_PATH = '/.well-known/acme-challenge/';

export function splitRoutes(label: string): string[] {
  return label
    .replace(/,\s+/g, ',')
    .split(/[\s;]+/)
    .filter(Boolean);
}

/** Unique in a swarm: `shop.example.com`, or `shop.example.com/api`. */
export function routeName({ host, path }: Pick<Route, 'host' | 'path'>): string {
  return path === '/' ? host : host + path;
}

/** No public CA certifies the special-use domains. */
export function defaultTlsMode(host: string): TlsMode {
  return /(^|\.)(localhost|internal|test)$/.test(host) ? 'internal' : 'acme';
}

/** The wildcard that matches `host`. As in certificates, it stands for exactly one label. */
export function wildcardOf(host: string): string {
  return host.replace(/^[^.]+/, '*');
}

/** Whether `prefix`, the path of a route, matches `path` on a segment boundary. */
export function matchesPath(prefix: string, path: string): boolean {
  return prefix === '/' || path === prefix || path.startsWith(`${prefix}/`);
}
