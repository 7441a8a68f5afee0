import type { LimitTable } from './limit.ts';

/** Limits of `swarmctl cluster migrate --from`. */
export const IMPORT_LIMITS = {
  connect: { subject: 'time for one attempt to reach a source node', max: 60, unit: 'seconds' },
  helperStart: {
    subject: 'time for the helper service that mounts secrets to start',
    max: 120,
    unit: 'seconds',
  },
  stop: {
    subject: 'time for a writer to stop, beyond its grace period',
    max: 120,
    unit: 'seconds',
  },
  start: {
    subject: 'time for an imported service to run all its tasks',
    max: 300,
    unit: 'seconds',
  },
  pulls: { subject: 'nodes that pull the image of a Compose service before its cutover', max: 5 },
  portRelease: {
    subject: 'time for the cluster to free a port that a Compose container needs back',
    max: 60,
    unit: 'seconds',
  },
  listed: { subject: 'names in one line of the plan; the others are counted', max: 20 },
} as const satisfies LimitTable;
