/** Everything that the soak check shortens. All other settings of the daemons are their defaults. */

const DAY_SECONDS = 6;

/** The schedule of backups and cron jobs. */
export const NIGHTLY = `*/${DAY_SECONDS} * * * * *`;
export const STANDBY_INTERVAL = `${DAY_SECONDS}s`;
/** As many backups as `{daily: 7, weekly: 4}` keeps: those rules follow the calendar. */
export const BACKUP_RETENTION = { last: 11 } as const;

export const DAEMON_FLAGS: readonly string[] = [`--task-log-max-age=${7 * DAY_SECONDS}s`];

/** Raft entries. A real year has dozens of snapshots, from the status of standby copies alone. */
export const SNAPSHOT_INTERVAL = 1_000;
