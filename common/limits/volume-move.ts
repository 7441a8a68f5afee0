import type { LimitTable } from './limit.ts';

/** Limits on moving and holding volumes. */
export const VOLUME_MOVE_LIMITS = {
  volumes: {
    subject: 'volumes that move together because they share a slot',
    max: 32,
    hint: 'Move them with volume export and volume import.',
  },
  unfinished: {
    subject: 'volume moves that are in progress or await cleanup',
    max: 500,
    hint: 'Wait for some of them to finish.',
  },
  copying: { subject: 'moves that copy at a time; the others are queued', max: 4 },
  records: { subject: 'finished moves that are kept as records', max: 100 },
  passes: { subject: 'copy passes before the tasks are stopped', max: 5 },
  attempts: { subject: 'attempts, a second apart, at a step that cannot reach a node', max: 30 },
  stall: { subject: 'time without progress after which a move fails', max: 120, unit: 'seconds' },
  holdLease: {
    subject: 'time for which tasks stay stopped after an export or import loses its manager',
    max: 30,
    unit: 'seconds',
  },
} as const satisfies LimitTable;
