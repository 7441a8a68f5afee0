import type { LimitTable } from './limit.ts';

/** Limits on backup targets, and on the backups, restores and verifications that use them. */
export const BACKUP_RUN_LIMITS = {
  targets: { subject: 'backup targets', max: 16 },
  setting: { subject: "a target's password, access key or region", max: 1_024, unit: 'characters' },
  keyFile: {
    subject: "a target's SSH key, known hosts or CA certificate",
    max: 65_536,
    unit: 'characters',
  },
  request: { subject: 'time for a request to test or list a target', max: 150, unit: 'seconds' },
  search: {
    subject: 'time to search the other targets for a missing backup',
    max: 15,
    unit: 'seconds',
  },
  unfinished: {
    subject: 'runs that are queued, in progress or await cleanup',
    max: 500,
    hint: 'Wait for some of them to finish.',
  },
  unfinishedOfStack: {
    subject: 'such runs of one stack, when a deployer starts another',
    max: 50,
    hint: 'Wait for some of them to finish.',
  },
  backups: { subject: 'backups that run at a time; the others are queued', max: 4 },
  restores: { subject: 'restores that download at a time; the others are queued', max: 4 },
  batchVolumes: {
    subject: 'volumes and per-node copies in one restore of a stack',
    max: 50,
    hint: 'Leave some out with --exclude, and restore those afterwards.',
  },
  excluded: { subject: 'volumes that the restore of a stack excludes', max: 1_000 },
  retries: { subject: 'retries of a scheduled backup, after 1, 4 and 16 minutes', max: 3 },
  outage: {
    subject: 'time for which an unavailable node delays a scheduled backup without an alert',
    max: 300,
    unit: 'seconds',
  },
  removed: {
    subject: 'backups that one request removes',
    max: 100,
    hint: 'Remove them in several steps.',
  },
  expired: { subject: 'expired backups that a run names; it counts the rest', max: 50 },
  records: { subject: 'finished runs that are kept as records', max: 200 },
  error: { subject: "a run's error; the rest is cut off", max: 2_000, unit: 'characters' },
} as const satisfies LimitTable;
