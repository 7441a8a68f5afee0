import type { LimitTable } from './limit.ts';

/** The leader's history of each service with a canary or an autoscale policy. */
export const METRICS_LIMITS = {
  history: { subject: "age of a service's metrics", max: 3_600, unit: 'seconds' },
  releases: { subject: "releases marked in a service's metrics; the oldest are dropped", max: 50 },
} as const satisfies LimitTable;
