import { conflict, failedPrecondition, invalid, SwarmError } from '../../../common/base/errors.ts';
import { newId } from '../../../common/base/ids.ts';
import { BACKUP_RUN_LIMITS } from '../../../common/limits/backup-runs.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import {
  BackupRun,
  type BackupRunRef,
  type BackupTarget,
  BackupRun_Phase as Phase,
  type StartBackupRequest,
  type StartRemovalRequest,
  type StartVerifyRequest,
  BackupRun_Type as Type,
} from '../../../proto/gen/swarm/backups.ts';
import { admitFeatures } from '../../admission/feature-gate.ts';
import { restrictedCaller } from '../../admission/origin.ts';
import { required } from '../../admission/required.ts';
import { requireObject, writeOnce } from '../../admission/write.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { policiesOf } from '../../model/volumes/copies/protection.ts';
import { isUnfinished } from '../../model/volumes/restores.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { requirePort } from '../node-calls.ts';
import { planBackup } from './backup-plan.ts';
import type { RepositoryKind } from './executor.ts';
import { withOtherTargets } from './other-targets.ts';
import { endRun, jobKey, pendingRuns } from './records.ts';
import { planRemoval, requireConfirmed, validateRemoval } from './removal-plan.ts';
import { type BackupContext, callTarget, requireTarget } from './targets/calls.ts';

/** Answers with an equal manual backup that is still queued, since that will hold all writes up to now. */
export function startBackup(
  context: BackupContext,
  { volume, target }: StartBackupRequest,
): Promise<BackupRunRef> {
  return startRun(context, (tx) => {
    const name = nameOf(chooseTarget(tx, target, volume).spec);
    const plan = planBackup(tx, volume, name);
    if (!('obstacle' in plan)) return plan;
    throw new SwarmError(plan.hasData ? 'SWM_FAILED_PRECONDITION' : 'SWM_NOT_FOUND', plan.obstacle);
  });
}

export function startVerify(
  context: BackupContext,
  { target, readsData }: StartVerifyRequest,
): Promise<BackupRunRef> {
  return startRun(context, (tx) =>
    BackupRun.fromPartial({
      type: Type.VERIFY,
      target: nameOf(chooseTarget(tx, target).spec),
      readsData,
    }),
  );
}

export async function startRemoval(
  context: BackupContext,
  request: StartRemovalRequest,
): Promise<BackupRunRef> {
  validateRemoval(request);
  const caller = restrictedCaller(context.origin);
  const target = await context.store.update((tx) => {
    context.authorize?.(tx);
    return chooseTarget(tx, request.target);
  });
  const spec = required(target, 'spec');
  const kinds: RepositoryKind[] = caller ? ['volumes'] : ['volumes', 'cluster'];
  const lists = await callTarget(context, spec, (executor, signal) =>
    Promise.all(kinds.map((kind) => executor.list(spec, kind, signal))),
  );
  return startRun(context, (tx) => {
    requireObject(tx, 'backupTarget', target.id);
    const plan = planRemoval(tx, { ...request, target: nameOf(spec) }, lists.flat(), caller);
    if (!request.force) requireConfirmed(plan);
    return plan.run;
  });
}

/** Idempotent. A backup that is already stored only skips its pruning. */
export async function cancelBackupRun(
  context: BackupContext,
  ref: BackupRunRef,
): Promise<BackupRunRef> {
  await writeOnce(context, (tx) => {
    const run = tx.get('backupRun', ref.runId);
    if (!run) throw new SwarmError('SWM_NOT_FOUND', `run ${ref.runId} not found`);
    if (run.phase === Phase.CANCELLED) return run.id;
    if (!isUnfinished(run))
      throw conflict(
        `run ${run.id} has already ${run.phase === Phase.FAILED ? 'failed' : 'completed'}`,
      );
    if (run.installingOn.some((nodeId) => tx.get('node', nodeId))) {
      throw conflict(
        `run ${run.id} cannot be cancelled: it may have replaced some of its volumes`,
        'Wait for it. If its node is lost, remove the node, and the restore continues on another.',
      );
    }
    if (run.type === Type.REMOVAL && run.phase !== Phase.QUEUED)
      throw conflict(
        `run ${run.id} cannot be cancelled: it may have removed its backups`,
        'Wait for it.',
      );
    const phase = run.phase === Phase.PRUNING ? Phase.COMPLETED : Phase.CANCELLED;
    endRun(tx, run, { phase, error: '' }, context.clock.now());
    return run.id;
  });
  return ref;
}

export async function startRun(
  context: BackupContext,
  plan: (tx: ReadTx) => BackupRun,
): Promise<BackupRunRef> {
  const written = writeOnce(context, (tx) => {
    const run = { ...plan(tx), id: newId(context.random) };
    requirePort(context.backupExecutor);
    const queued = pendingRuns(tx).find(
      (other) =>
        other.phase === Phase.QUEUED && !other.isScheduled && jobKey(other) === jobKey(run),
    );
    if (queued) return queued.id;
    createRun(tx, context, run);
    return run.id;
  });
  return { runId: await withOtherTargets(context, restrictedCaller(context.origin), written) };
}

export function createRun(tx: WriteTx, context: BackupContext, run: BackupRun): void {
  const pending = pendingRuns(tx);
  checkLimit(BACKUP_RUN_LIMITS.unfinished, 'runs', pending.length + 1);
  if (restrictedCaller(context.origin)) {
    const own = pending.filter(({ stack }) => stack === run.stack);
    checkLimit(BACKUP_RUN_LIMITS.unfinishedOfStack, 'runs', own.length + 1);
  }
  admitFeatures(tx, 'backupRun', { before: undefined, after: run });
  tx.create('backupRun', run);
}

/** The named target, that of the policy, or the only one. An empty `volume` is the cluster's state. */
export function chooseTarget(tx: ReadTx, name: string, volume?: string): BackupTarget {
  const wanted = name || (volume && policiesOf(tx.get('protection', volume)).backup?.target);
  if (wanted) return requireTarget(tx, wanted);
  const all = [...tx.all('backupTarget')];
  const withPolicy = all.filter(({ spec }) => volume === '' && spec?.cluster);
  const [only, other] = withPolicy.length > 0 ? withPolicy : all;
  if (!only)
    throw failedPrecondition(
      'the cluster has no backup target',
      'Add one with "swarmctl backup target add".',
    );
  if (!other) return only;
  const names = all.map(({ spec }) => nameOf(spec)).sort();
  throw invalid(`the cluster has several backup targets: ${names.join(', ')}`, 'Name one of them.');
}
