import { type Route, routeName } from './route.ts';

const TIME_UNITS = { d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 };
const SIZE_UNITS = { g: 2 ** 30, m: 2 ** 20, k: 2 ** 10, b: 1 };

/** The value of the label `swarm.routes`. */
export function formatRoutes(routes: readonly Route[]): string {
  return routes.map(formatRoute).join(' ');
}

/** The inverse of `parseRoute`. */
export function formatRoute(route: Route): string {
  const { host, path, port } = route;
  const option = (key: string, value: string | undefined) => value && `${key}=${value}`;
  const address = port
    ? [`${routeName(route)}:${port}`]
    : [option('host', host), path !== '/' && option('path', path)];
  return [
    ...address,
    option('tls', route.tls),
    option('cert', route.cert?.name),
    route.h2c && 'protocol=h2c',
    route.https && 'protocol=https',
    route.stripPrefix && 'strip-prefix',
    route.rewritesRedirects && 'rewrite-redirects',
    option('redirect', route.redirect),
    option('timeout', inLargestUnit(route.timeoutMs, TIME_UNITS)),
    option('idle-timeout', inLargestUnit(route.idleTimeoutMs, TIME_UNITS)),
    option('max-body', inLargestUnit(route.maxBodyBytes, SIZE_UNITS)),
    option('sticky', route.stickyCookie),
    ...route.allow.map((range) => option('allow', range)),
    option('basic-auth', route.basicAuth?.name),
    option('hsts', inLargestUnit(route.hstsSeconds * 1_000, TIME_UNITS)),
    option('check', route.checkPath),
  ]
    .filter(Boolean)
    .join(',');
}

/** Empty for 0. */
function inLargestUnit(amount: number, units: Readonly<Record<string, number>>): string {
  const unit = Object.entries(units).find(([, size]) => amount > 0 && amount % size === 0);
  return unit ? `${amount / unit[1]}${unit[0]}` : '';
}
