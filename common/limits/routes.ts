import type { LimitTable } from './limit.ts';

/** HTTP routes and their certificates. */
export const ROUTE_LIMITS = {
  perService: { subject: 'routes of a service', max: 100 },
  perHost: { subject: 'routes of a host', max: 200 },
  total: { subject: 'routes in a swarm', max: 5_000 },
  host: { subject: 'host of a route', max: 253, unit: 'characters' },
  path: { subject: 'path of a route', max: 256, unit: 'characters' },
  cookie: { subject: 'name of a sticky cookie', max: 64, unit: 'characters' },
  ranges: { subject: 'allowed source ranges of a route', max: 64 },
  timeout: { subject: 'timeout of a route', max: 7 * 86_400, unit: 'seconds' },
  hsts: { subject: 'HSTS lifetime of a route', max: 2 * 365 * 86_400, unit: 'seconds' },
  body: { subject: 'max-body of a route', max: 2 ** 50, unit: 'bytes' },
  pemBytes: { subject: 'certificate secret of a route', max: 64 * 1024, unit: 'bytes' },
  chain: { subject: 'certificates in the secret of a route', max: 10 },
  htpasswdBytes: { subject: 'basic-auth secret of a route', max: 32 * 1024, unit: 'bytes' },
  hostHtpasswdBytes: {
    subject: 'basic-auth secrets of all routes of a host',
    max: 512 * 1024,
    unit: 'bytes',
  },
  user: { subject: 'user name in a basic-auth secret', max: 128, unit: 'characters' },
  bcryptCost: {
    subject: 'bcrypt cost in a basic-auth secret',
    max: 10,
    hint: 'Every request computes the hash. Create it with "htpasswd -nB USER".',
  },
  hashRounds: {
    subject: 'SHA-crypt rounds in a basic-auth secret',
    max: 100_000,
    hint: 'Every request computes the hash. Create it with "openssl passwd -6".',
  },
  domains: { subject: 'domains granted to a stack', max: 100 },
  unusedCertificates: { subject: 'certificates kept for removed routes', max: 1_000 },
  certificateRetention: {
    subject: 'retention of the certificate of a removed route',
    max: 30 * 86_400,
    unit: 'seconds',
  },
  earlyRenewals: { subject: 'early ACME renewals of a host per week', max: 3 },
  rejectedOrders: { subject: 'rejected ACME orders of a host per hour', max: 4 },
  acmeOrders: { subject: 'ACME orders in progress', max: 100 },
  acmeResponse: { subject: 'response of an ACME server', max: 64 * 1024, unit: 'bytes' },
  acmeTimeout: { subject: 'duration of an ACME request', max: 30, unit: 'seconds' },
  connections: { subject: 'client connections of an entry node', max: 20_000 },
  oldWorkers: { subject: 'old HAProxy processes that finish their connections', max: 32 },
  accessLog: { subject: 'access log of an entry node', max: 8 * 1024 * 1024, unit: 'bytes' },
} as const satisfies LimitTable;
