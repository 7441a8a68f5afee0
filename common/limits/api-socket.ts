import type { LimitTable } from './limit.ts';

const REUSE = 'Close idle connections, or reuse them.';

export const API_SOCKET_LIMITS = {
  perTask: { subject: "connections to a task's API socket", max: 32, hint: REUSE },
  // Half of a node's calls to a manager, so that its heartbeats are always admitted.
  perNode: {
    subject: 'connections to the API sockets of all tasks of a node',
    max: 500,
    hint: REUSE,
  },
} as const satisfies LimitTable;
