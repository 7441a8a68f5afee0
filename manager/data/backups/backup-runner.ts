import { isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { newId } from '../../../common/base/ids.ts';
import { safeCount } from '../../../common/base/safe-count.ts';
import {
  type BackupTrigger,
  EXTRA_SERIES,
  type StoredBackup,
} from '../../../common/data/backups/stored-backup.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  type RunVolume,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import type { WriteTx } from '../../store/types.ts';
import { requirePort } from '../node-calls.ts';
import { currentSnapshot } from './backup-plan.ts';
import { damageError, damageIn, recordDamage } from './damage.ts';
import type { Expiry } from './executor.ts';
import { mayPrune, mayStart } from './queue.ts';
import { endRun, interruptRun, isBackup, namesOf } from './records.ts';
import { removeNamed } from './removal.ts';
import {
  dueExpiries,
  type GroupExpiry,
  recordBackup,
  recordExpiry,
  recordKept,
  withExpired,
} from './retention.ts';
import { isUnavailable, type RunSession } from './run-session.ts';
import { digestToStore, queueStateBackups, recordState } from './schedules/changed-state.ts';
import { seriesOfGroup, updateStatus } from './schedules/series.ts';

/** Takes a backup, a verification or a removal from its stored phase to its end, unless it has to stay queued. */
export async function runBackup(
  session: RunSession,
  { isLeaderNew }: { readonly isLeaderNew: boolean },
): Promise<void> {
  if (!(await session.write(begin))) return;
  try {
    const { type, phase, readsData } = session.record;
    if (type === Type.VERIFY) {
      await session.callTarget((target, options) =>
        session.executor.verify(target, readsData, options),
      );
      return await session.end(Phase.COMPLETED);
    }
    if (type === Type.REMOVAL) return await removeNamed(session);
    if (phase === Phase.PRUNING) return await prune(session, await session.write(pruneOrEnd));
    const { result, stored, error, isInterrupted } = await (type === Type.BACKUP
      ? backUpVolumes(session)
      : backUpCluster(session));
    const expiry = await session.write((tx, run, now) => {
      for (const backup of stored) recordBackup(tx, run.target, backup);
      recordState(tx, run);
      const stateRunIds =
        stored.length > 0 ? queueStateBackups(tx, run, session.components.random) : [];
      const done = { ...run, bytes: run.totalBytes, stateRunIds, ...result };
      const failure = error || damageError(tx, run.target);
      if (failure) {
        if (error && (isInterrupted || isLeaderNew)) interruptRun(tx, done, error, now);
        else endRun(tx, done, { phase: Phase.FAILED, error: failure }, now);
        return undefined;
      }
      recordSuccess(tx, run, now);
      return pruneOrEnd(tx, done, now);
    });
    await prune(session, expiry);
  } catch (cause) {
    const error = session.describe(cause);
    await session.write((tx, run, now) =>
      isInterruption(cause) ||
      (isLeaderNew && run.isScheduled && !isSwarmError(cause, 'SWM_DAMAGED'))
        ? interruptRun(tx, run, error, now)
        : endRun(tx, { ...run, ...damageIn(tx, cause) }, { phase: Phase.FAILED, error }, now),
    );
  }
}

/** A node that loses its power or its network causes a timeout. */
function isInterruption(error: unknown): boolean {
  return isUnavailable(error) || isSwarmError(error, 'SWM_TIMEOUT');
}

function begin(tx: WriteTx, run: BackupRun, now: number): boolean {
  if (run.phase === Phase.QUEUED && !mayStart(tx, run, now)) return false;
  const first = isBackup(run) ? Phase.SNAPSHOTTING : Phase.TRANSFERRING;
  tx.update('backupRun', {
    ...run,
    phase: run.phase === Phase.PRUNING ? run.phase : first,
    stateDigest: digestToStore(tx, run),
  });
  return true;
}

interface Outcome {
  readonly result: Partial<BackupRun>;
  readonly stored: readonly StoredBackup[];
  /** Of the nodes whose copies were not stored. */
  readonly error?: string;
  /** All of those nodes were only unavailable. */
  readonly isInterrupted?: boolean;
}

/** The copies of a per-node volume are stored one node after another, even if some nodes fail. */
async function backUpVolumes(session: RunSession): Promise<Outcome> {
  const volumes: RunVolume[] = [];
  const stored: StoredBackup[] = [];
  const errors: string[] = [];
  let isInterrupted = true;
  for (const [nodeId, copies] of groupBy(session.record.volumes, (one) => one.nodeId ?? '')) {
    try {
      const backups = await backUpOnNode(session, copies);
      volumes.push(...copies.map((copy) => withBackupId(copy, backups)));
      stored.push(...backups);
    } catch (error) {
      if (!nodeId || session.signal.aborted) throw error;
      const node = session.components.store.view((tx) => nodeName(tx, nodeId));
      errors.push(`on ${node}: ${session.describe(error)}`);
      isInterrupted &&=
        isInterruption(error) ||
        session.components.store.view((tx) => isDown(tx.get('node', nodeId)));
      volumes.push(...copies);
    }
  }
  const bytes = safeCount(stored.reduce((sum, backup) => sum + backup.bytes, 0));
  const [first = '', second] = errors;
  const error = second ? `on ${errors.length} nodes, such as ${first}` : first;
  return { result: { volumes, bytes, totalBytes: bytes }, stored, error, isInterrupted };
}

function backUpOnNode(session: RunSession, volumes: readonly RunVolume[]): Promise<StoredBackup[]> {
  const { store, clock, random } = session.components;
  const { id } = session.record;
  const stacks = Object.fromEntries(volumes.map(({ name, stack }) => [name, stack]));
  return session.callTarget(async (target, options) => {
    const { nodeId, request } = store.view((tx) => currentSnapshot(tx, volumes));
    const node = store.view((tx) => nodeName(tx, nodeId));
    if (nodeId !== session.record.nodeId) await session.change({ nodeId });
    const problem = await session.probe(options.signal);
    if (problem) throw problem;
    // A new ID for each attempt, or the volumes of two pauses could pass for one group.
    const snapshot = { ...request, id: newId(random) };
    const job = {
      id,
      epoch: session.record.epoch,
      nodeId,
      snapshot,
      stacks,
      node,
      series: volumes[0]?.nodeId && node,
      trigger: triggerOf(session.record),
      clusterId: session.clusterId,
      takenAtMs: clock.now(),
    };
    return session.executor.backUp(target, job, options);
  });
}

function triggerOf({ isScheduled }: BackupRun): BackupTrigger {
  return isScheduled ? 'schedule' : 'manual';
}

function withBackupId(volume: RunVolume, stored: readonly StoredBackup[]): RunVolume {
  const backupId = stored.find((backup) => backup.volume === volume.name)?.id;
  if (backupId) return { ...volume, backupId };
  throw new SwarmError('SWM_INTERNAL', `the node stored no backup of volume ${volume.name}`);
}

async function backUpCluster(session: RunSession): Promise<Outcome> {
  const archiver = requirePort(session.components.clusterArchiver);
  const series = session.record.isExtra ? EXTRA_SERIES : undefined;
  const { backupId, warnings } = await session.callTarget((target, options) =>
    archiver.backUp(target, session.record.id, {
      ...options,
      series,
      trigger: triggerOf(session.record),
    }),
  );
  return { result: { clusterBackupId: backupId, warnings }, stored: [] };
}

function recordSuccess(tx: WriteTx, run: BackupRun, now: number): void {
  const group = namesOf(run);
  for (const series of seriesOfGroup(tx, run.target, group)) {
    const { policy, status } = series;
    updateStatus(tx, series, {
      lastSuccessAt: new Date(now),
      error: '',
      obstacle: '',
      failures: 0,
      failedAt: undefined,
      retryAt: undefined,
      group,
      unprunedSince: policy.keep && (status.unprunedSince ?? new Date(now)),
    });
  }
}

/** The backup is stored, so a failure here is only a warning, unless it shows damage. */
async function prune(session: RunSession, first: GroupExpiry | undefined): Promise<void> {
  for (let next = first; next; ) {
    const { since: _, ...due } = next;
    const expiry: Expiry = { ...due, clusterId: session.clusterId };
    const { result, error, cause } = await session
      .callTarget((target, options) => session.executor.expire(target, expiry, options))
      .then(
        (found) => ({ result: found, error: '', cause: undefined }),
        (cause) => ({ result: undefined, error: session.describe(cause), cause }),
      );
    next = await session.write((tx, run, now) => {
      recordExpiry(tx, run.target, expiry, error);
      if (result) {
        recordKept(tx, run.target, expiry.volumes, result.kept);
        return pruneOrEnd(tx, withExpired(run, result.expired), now);
      }
      const damage = damageIn(tx, cause);
      if (damage.foundDamage) recordDamage(tx, { ...run, ...damage }, error, now);
      const failure = damageError(tx, run.target);
      if (failure) return void endRun(tx, run, { phase: Phase.FAILED, error: failure }, now);
      const warnings = [...run.warnings, `failed to clean up old backups: ${error}`];
      endRun(tx, { ...run, warnings }, { phase: Phase.COMPLETED, error: '' }, now);
      return undefined;
    });
  }
}

function pruneOrEnd(tx: WriteTx, run: BackupRun, now: number): GroupExpiry | undefined {
  const [expiry] = mayPrune(tx, run) ? dueExpiries(tx, run.target) : [];
  if (expiry) tx.update('backupRun', { ...run, phase: Phase.PRUNING });
  else endRun(tx, run, { phase: Phase.COMPLETED, error: '' }, now);
  return expiry;
}
