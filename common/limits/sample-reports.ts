import type { LimitTable } from './limit.ts';
import { ROUTE_LIMITS } from './routes.ts';

/** The load samples that a node sends to the leader. */
export const SAMPLE_REPORT_LIMITS = {
  services: { subject: 'services with traffic in a sample report', max: ROUTE_LIMITS.total.max },
  tasks: { subject: 'tasks in a sample report', max: 10_000 },
  duration: { subject: 'interval that a sample report covers', max: 30, unit: 'seconds' },
  cpuCores: { subject: 'sampled CPU cores of a task', max: 10_000 },
  concurrency: { subject: 'sampled requests in flight, per service and node', max: 10_000_000 },
} as const satisfies LimitTable;
