import type { LimitTable } from './limit.ts';

const FEWER = 'Close idle connections, or use a smaller connection pool.';

export const PORT_FORWARD_LIMITS = {
  ports: { subject: 'ports of one `port-forward`', max: 64 },
  connections: { subject: 'open connections of one `port-forward`', max: 256, hint: FEWER },
  perNode: {
    subject: 'forwarded connections to the containers of a node',
    max: 1_024,
    hint: FEWER,
  },
  connectTimeout: {
    subject: 'time for a container to accept a connection',
    max: 10,
    unit: 'seconds',
  },
  silence: {
    subject: 'time until a tunnel to an unresponsive peer is closed',
    max: 60,
    unit: 'seconds',
  },
  taskWait: {
    subject: 'time that a connection waits for a replacement task',
    max: 30,
    unit: 'seconds',
  },
} as const satisfies LimitTable;
