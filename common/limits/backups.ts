import type { LimitTable } from './limit.ts';

/** Limits on snapshots, standby copies and backups. */
export const BACKUP_LIMITS = {
  protectedVolumes: { subject: 'volumes with a standby or backup policy', max: 2_000 },
  groupVolumes: {
    subject: 'volumes that are snapshotted together because they share a slot',
    max: 32,
    hint: 'Mount subpaths of fewer volumes.',
  },
  standbyInterval: { subject: 'interval of a standby copy', max: 30 * 86_400, unit: 'seconds' },
  pause: { subject: 'maximum pause of a snapshot', max: 300, unit: 'seconds' },
  hookTimeout: { subject: 'timeout of a snapshot hook', max: 6 * 3_600, unit: 'seconds' },
  hookLength: {
    subject: 'length of a snapshot hook',
    max: 4_096,
    unit: 'characters',
    hint: 'Put the commands in a script.',
  },
  settingLength: {
    subject: 'length of any other setting of a policy',
    max: 256,
    unit: 'characters',
  },
  retention: { subject: 'backups that one retention rule keeps', max: 10_000 },
  manualAge: {
    subject: 'time for which a manual backup outlasts the retention',
    max: 7 * 86_400,
    unit: 'seconds',
  },
  manualBackups: {
    subject: "a volume's newest manual backups that outlast the retention",
    max: 200,
  },
} as const satisfies LimitTable;
