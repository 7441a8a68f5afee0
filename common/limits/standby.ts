import type { LimitTable } from './limit.ts';

/** Limits on keeping standby copies. */
export const STANDBY_LIMITS = {
  syncing: { subject: 'standby copies that are updated at a time; the others are queued', max: 8 },
  calls: { subject: 'calls at a time that list or remove standby copies', max: 16 },
  targetFailures: { subject: 'failed transfers in a row before another node is tried', max: 3 },
  placements: {
    subject: 'nodes on which leftover standby copies of a volume are tracked',
    max: 16,
  },
  fenced: { subject: 'tasks of a down node that promotions cut off the overlays', max: 1_000 },
  error: { subject: 'characters of the stored error of a standby copy', max: 1_000 },
} as const satisfies LimitTable;
