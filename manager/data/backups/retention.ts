// Which backups await expiry. Pruning locks the repository, so the last backup to finish prunes for all.

import {
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { Retention } from '../../../proto/gen/swarm/protection.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import type { Expiry } from './executor.ts';
import { unfinishedRuns } from './records.ts';
import { type Series, seriesOfGroup, seriesOfTarget, updateStatus } from './schedules/series.ts';

/** After this, a target's backups run one at a time, so that one of them finds it idle. */
const OVERDUE_MS = 6 * 3_600_000;

export type GroupExpiry = Pick<Expiry, 'volumes' | 'keep'>;

/** The groups to expire, except those from which a restore is going to read. */
export function* dueExpiries(
  tx: ReadTx,
  target: string,
): Generator<GroupExpiry & { readonly since: number }> {
  const needed = new Set(
    unfinishedRuns(tx)
      .filter((run) => run.type === Type.RESTORE && run.target === target)
      .flatMap(({ volumes }) => volumes.map(({ name, source }) => source || name)),
  );
  for (const { status } of seriesOfTarget(tx, target)) {
    const { unprunedSince, group: volumes } = status;
    if (!unprunedSince || volumes.some((name) => needed.has(name))) continue;
    const keep = widestRetention(seriesOfGroup(tx, target, volumes));
    if (keep) yield { volumes, keep, since: unprunedSince.getTime() };
  }
}

export function isPruneOverdue(tx: ReadTx, target: string, now: number): boolean {
  for (const { since } of dueExpiries(tx, target)) if (now - since > OVERDUE_MS) return true;
  return false;
}

export function isExpiring(tx: ReadTx, target: string, volume: string): boolean {
  return (
    unfinishedRuns(tx).some((run) => run.target === target && run.phase === Phase.PRUNING) &&
    seriesOfTarget(tx, target).some(
      ({ status }) => status.unprunedSince && status.group.includes(volume),
    )
  );
}

/** A failed expiry is repeated after the group's next backup. */
export function recordExpiry(
  tx: WriteTx,
  target: string,
  { volumes }: GroupExpiry,
  pruneError: string,
): void {
  for (const series of seriesOfGroup(tx, target, volumes))
    updateStatus(tx, series, { unprunedSince: undefined, pruneError });
}

/** A group is restored whole, so it keeps what any member keeps. Undefined to keep all. */
function widestRetention(members: readonly Series[]): Retention | undefined {
  const widest = { ...Retention.fromPartial({}) };
  for (const { policy } of members) {
    if (!policy.keep) return undefined;
    for (const rule of Object.keys(widest) as (keyof Retention)[])
      widest[rule] = Math.max(widest[rule], policy.keep[rule]);
  }
  return Object.values(widest).some(Boolean) ? widest : undefined;
}
