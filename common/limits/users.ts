import type { LimitTable } from './limit.ts';

const KIB = 1024;
const YEAR_S = 365 * 86_400;

/** Users, their credentials, and their port. The limits before authentication also apply to the dashboard's. */
export const USER_LIMITS = {
  users: { subject: 'users', max: 1_000 },
  stacks: { subject: 'stacks of a user', max: 256 },
  shares: { subject: 'stacks that an object is shared with', max: 256 },
  credentials: {
    subject: 'unexpired certificates and tokens of a user',
    max: 64,
    hint: 'Revoke the ones that are no longer used.',
  },
  description: { subject: 'description of a credential', max: 256, unit: 'characters' },
  lifetime: {
    subject: 'time until a user or credential expires',
    max: 20 * YEAR_S,
    unit: 'seconds',
  },
  csr: { subject: 'certificate signing request', max: 16 * KIB, unit: 'characters' },
  serverNames: { subject: 'values of `--user-api-san`, or names of `user config`', max: 64 },
  nodeHosts: {
    subject: "SSH names and addresses in a manager's certificate; the oldest is dropped",
    max: 8,
  },
  headerBytes: {
    subject: 'URL and headers of a request to the user API, and the body of an upgrade request',
    max: 256 * KIB,
    unit: 'bytes',
  },
  anonymousConnections: {
    subject: 'connections that have not authenticated yet; the oldest is closed',
    max: 512,
  },
  anonymousPerAddress: {
    subject: 'connections and logins from one address that have not authenticated yet',
    max: 250,
  },
  anonymousRate: {
    subject:
      'new connections and failed logins per second from one address, after a burst of 1,000',
    max: 100,
  },
  loginTimeout: { subject: 'time for a connection to authenticate', max: 20, unit: 'seconds' },
  leaderless: {
    subject: "time that a manager without a leader keeps a user's streams open",
    max: 30,
    unit: 'seconds',
  },
} as const satisfies LimitTable;
