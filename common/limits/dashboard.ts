import type { LimitTable } from './limit.ts';

/** Logins, connections and log views of the dashboard. */
export const DASHBOARD_LIMITS = {
  link: { subject: 'validity of a one-time link', max: 300, unit: 'seconds' },
  session: { subject: 'duration of a session', max: 43_200, unit: 'seconds' },
  logins: {
    subject: 'sessions, or unused links, of one user on a manager; the oldest ends',
    max: 32,
  },
  allLogins: {
    subject: 'sessions and unused links on a manager; the user with the most loses the oldest',
    max: 1_000,
  },
  sockets: {
    subject: 'open pages and terminals of one user on a manager',
    max: 32,
    hint: 'Close other tabs of the dashboard.',
  },
  connections: { subject: 'connections to --dashboard-addr', max: 1_000 },
  anonymous: {
    subject: 'duration of a tunnelled connection without a session',
    max: 60,
    unit: 'seconds',
  },
  loginBytes: { subject: 'a login request', max: 4_096, unit: 'bytes' },
  messageBytes: { subject: 'a WebSocket message from the page', max: 65_536, unit: 'bytes' },
  logLines: { subject: 'lines in a log view; the oldest are dropped', max: 5_000 },
  logLine: { subject: 'a line in a log view; the rest is cut off', max: 4_000, unit: 'characters' },
} as const satisfies LimitTable;
