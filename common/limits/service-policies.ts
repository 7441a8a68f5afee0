import type { LimitTable } from './limit.ts';

/** Canary and autoscale policies. */
export const SERVICE_POLICY_LIMITS = {
  text: { subject: 'canary or autoscale policy', max: 1_024, unit: 'characters' },
  steps: { subject: 'steps of a canary', max: 20 },
  interval: { subject: 'interval of a canary step', max: 86_400, unit: 'seconds' },
  header: { subject: 'name of a canary header', max: 64, unit: 'characters' },
  target: { subject: 'cpu, rps or concurrency target of a replica', max: 1_000_000 },
  idle: { subject: 'idle time before a service sleeps', max: 7 * 86_400, unit: 'seconds' },
  downDelay: { subject: 'down-delay of an autoscaled service', max: 86_400, unit: 'seconds' },
  scaleDecisions: { subject: 'scaling decisions of a service; the oldest is dropped', max: 20 },
  scaleLimitText: {
    subject: 'stored reason why a service cannot scale up',
    max: 1_024,
    unit: 'characters',
  },
} as const satisfies LimitTable;
