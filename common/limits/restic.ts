import type { LimitTable } from './limit.ts';

/** Limits on the restic processes that store and read backups. */
export const RESTIC_LIMITS = {
  queryStall: {
    subject: 'time without progress while a backup target is opened or listed',
    max: 30,
    unit: 'seconds',
  },
  transferStall: {
    subject: 'time without progress in a transfer to or from a backup target',
    max: 120,
    unit: 'seconds',
  },
  queryAttempts: { subject: 'attempts at a request that opens or lists a backup target', max: 3 },
  transferAttempts: { subject: 'attempts at a request of a transfer, over a minute', max: 7 },
  transientErrors: {
    subject: 'time for which a request is retried after temporary S3 errors, such as 500 or 503',
    max: 60,
    unit: 'seconds',
  },
  lockWait: { subject: 'wait for an exclusive repository lock to end', max: 60, unit: 'seconds' },
  queries: { subject: 'concurrent listings of a repository on a node; the others wait', max: 2 },
  output: {
    subject: "a repository's list of snapshots",
    max: 64 * 1024 * 1024,
    unit: 'bytes',
    hint: 'Remove old snapshots with restic forget.',
  },
  expired: { subject: 'backups that one run expires; later runs expire the rest', max: 1_000 },
} as const satisfies LimitTable;
