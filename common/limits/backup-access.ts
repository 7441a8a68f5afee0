import type { LimitTable } from './limit.ts';

/** Limits on the address of a backup target, and on the files that open it. */
export const BACKUP_ACCESS_LIMITS = {
  address: { subject: 'address of a backup target', max: 1_024, unit: 'characters' },
  file: {
    subject: 'password, credentials or known_hosts file that swarmctl reads',
    max: 4 * 1024 * 1024,
    unit: 'bytes',
  },
} as const satisfies LimitTable;
