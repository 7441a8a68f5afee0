import type { LimitTable } from './limit.ts';

/** HTTP routes and their certificates. */
export const ROUTE_LIMITS = {
  perService: { subject: 'routes of a service', max: 100 },
  total: { subject: 'routes in a swarm', max: 5_000 },
  host: { subject: 'host of a route', max: 253, unit: 'characters' },
  path: { subject: 'path of a route', max: 256, unit: 'characters' },
  cookie: { subject: 'name of a sticky cookie', max: 64, unit: 'characters' },
  ranges: { subject: 'allowed source ranges of a route', max: 64 },
  timeout: { subject: 'timeout of a route', max: 7 * 86_400, unit: 'seconds' },
  hsts: { subject: 'HSTS lifetime of a route', max: 2 * 365 * 86_400, unit: 'seconds' },
  body: { subject: 'max-body of a route', max: 2 ** 50, unit: 'bytes' },
} as const satisfies LimitTable;
