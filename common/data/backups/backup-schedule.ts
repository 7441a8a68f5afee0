import type { BackupPolicy } from '../../../proto/gen/swarm/protection.ts';
import { invalid } from '../../base/errors.ts';
import { Schedule } from '../../formats/cron/schedule.ts';
import { BACKUP_LIMITS } from '../../limits/backups.ts';
import { checkLimit } from '../../limits/limit.ts';
import { validateRetention } from './retention.ts';

/** Undefined for manual backups only. Throws SWM_INVALID_ARGUMENT. */
export function scheduleOf({ schedule, timeZone }: BackupPolicy): Schedule | undefined {
  return schedule ? new Schedule(schedule, timeZone || 'UTC') : undefined;
}

/** Checks all but the target. Throws SWM_INVALID_ARGUMENT. */
export function validateBackupPolicy(policy: BackupPolicy): void {
  const { schedule, timeZone, keep } = policy;
  checkLimit(BACKUP_LIMITS.settingLength, 'schedule', schedule.length);
  checkLimit(BACKUP_LIMITS.settingLength, 'time zone', timeZone.length);
  if (timeZone && !schedule) throw invalid('a time zone requires a schedule');
  scheduleOf(policy)?.requireInstants();
  if (keep) validateRetention(keep);
}
