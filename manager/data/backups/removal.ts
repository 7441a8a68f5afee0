// Removes the backups that a user has named.

import { VOLUME_RECORD_LIMITS } from '../../../common/limits/volume-records.ts';
import { type BackupRun, BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import { Retention, type ScheduleStatus } from '../../../proto/gen/swarm/protection.ts';
import type { WriteTx } from '../../store/types.ts';
import { endRun } from './records.ts';
import { requireUnread } from './removal-plan.ts';
import type { RunSession } from './run-session.ts';
import { putStatus } from './schedules/series.ts';
import { isForTarget } from './targets/spec.ts';

export async function removeNamed(session: RunSession): Promise<void> {
  const { record, components, clusterId } = session;
  components.store.view((tx) => requireUnread(tx, record));
  // The cluster's state has a repository of its own.
  for (const isState of [false, true]) {
    const backups = record.named.filter(({ volume }) => (volume === '') === isState);
    if (backups.length === 0) continue;
    const expiry = {
      clusterId,
      volumes: isState ? [] : [...new Set(backups.map(({ volume }) => volume))],
      keep: Retention.fromPartial({}),
      named: backups.map(({ id }) => id),
    };
    await session.callTarget((target, options) => session.executor.expire(target, expiry, options));
  }
  await session.write((tx, run, now) => {
    recordRemoval(tx, run);
    endRun(tx, run, { phase: Phase.COMPLETED, error: '' }, now);
  });
}

function recordRemoval(tx: WriteTx, { named, target }: BackupRun): void {
  const ids = named.map(({ id }) => id);
  for (const volume of new Set(named.map((backup) => backup.volume))) {
    const status = tx.get('protection', volume)?.backups;
    if (status && isForTarget(status, target))
      putStatus(tx, { kind: 'protection', id: volume }, withoutBackups(status, ids));
  }
}

function withoutBackups(status: ScheduleStatus, ids: readonly string[]): ScheduleStatus {
  const { kept, last, dismissed } = status;
  const added = kept.filter(({ backupId, version }) => ids.includes(backupId) && version?.lineage);
  return {
    ...status,
    last: last && ids.includes(last.backupId) ? undefined : last,
    kept: kept.filter(({ backupId }) => !ids.includes(backupId)),
    dismissed: [...dismissed, ...added].slice(-VOLUME_RECORD_LIMITS.dismissedBackups.max),
  };
}
