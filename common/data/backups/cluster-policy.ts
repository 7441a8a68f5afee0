import type { BackupPolicy } from '../../../proto/gen/swarm/protection.ts';
import type { ClusterBackupPolicy } from '../../api/data/backups.ts';
import { validateBackupPolicy } from './backup-schedule.ts';
import { formatRetention, parseRetention } from './retention.ts';

/** Undefined for an empty policy. Throws SWM_INVALID_ARGUMENT. */
export function parseClusterPolicy(given: ClusterBackupPolicy): BackupPolicy | undefined {
  const keep = given.Keep ? parseRetention(given.Keep) : undefined;
  const policy = { target: '', schedule: given.Schedule, timeZone: given.TimeZone, keep };
  validateBackupPolicy(policy);
  return policy.schedule || keep ? policy : undefined;
}

export function formatClusterPolicy(policy: BackupPolicy | undefined): ClusterBackupPolicy {
  const { schedule = '', timeZone = '', keep } = policy ?? {};
  return { Schedule: schedule, TimeZone: timeZone, Keep: formatRetention(keep) };
}
