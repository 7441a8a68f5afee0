import { conflict, type SwarmError } from '../../../../../common/base/errors.ts';
import { newId } from '../../../../../common/base/ids.ts';
import type { StoredBackup } from '../../../../../common/data/backups/stored-backup.ts';
import type {
  BackupRunRef,
  BackupTargetSpec,
  StartRestoreRequest,
  StartStackRestoreRequest,
} from '../../../../../proto/gen/swarm/backups.ts';
import { restrictedCaller } from '../../../../admission/origin.ts';
import { required } from '../../../../admission/required.ts';
import { requireObject, writeOnce } from '../../../../admission/write.ts';
import { nameOf } from '../../../../model/specs/specs.ts';
import { chooseTarget, createRun, startRun } from '../../../backups/operations.ts';
import { withOtherTargets } from '../../../backups/other-targets.ts';
import { namesOf } from '../../../backups/records.ts';
import { requireNoRemoval } from '../../../backups/removal-plan.ts';
import { isExpiring } from '../../../backups/retention.ts';
import { type BackupContext, callTarget } from '../../../backups/targets/calls.ts';
import { planRestore, validateRestore } from './plan.ts';
import { planStackRestore } from './stack-plan.ts';
import { stackTargets } from './stack-scope.ts';

export async function startRestore(
  context: BackupContext,
  request: StartRestoreRequest,
): Promise<BackupRunRef> {
  const { volume, backupId } = request;
  validateRestore(request);
  const { target, wasExpiring } = await context.store.update((tx) => {
    context.authorize?.(tx);
    const chosen = chooseTarget(tx, request.target, volume);
    return { target: chosen, wasExpiring: isExpiring(tx, nameOf(chosen.spec), volume) };
  });
  const spec = required(target, 'spec');
  const backups = await listBackups(context, spec);
  return startRun(context, (tx) => {
    requireObject(tx, 'backupTarget', target.id);
    const run = planRestore(
      tx,
      { ...request, target: nameOf(spec) },
      backups,
      restrictedCaller(context.origin),
    );
    requireNoRemoval(tx, run);
    // Retention always keeps the latest backup.
    if (backupId && (wasExpiring || isExpiring(tx, run.target, volume)))
      throw beingExpired(run.target, volume);
    return run;
  });
}

/** Creates all runs of the batch in one transaction, so that a refusal of one starts none. */
export async function startStackRestore(
  context: BackupContext,
  request: StartStackRestoreRequest,
): Promise<BackupRunRef> {
  const targets = await context.store.update((tx) => {
    context.authorize?.(tx);
    return stackTargets(tx, request);
  });
  const listings = await Promise.all(
    targets.map(async (target) => {
      const spec = required(target, 'spec');
      return { target: nameOf(spec), backups: await listBackups(context, spec) };
    }),
  );
  const written = writeOnce(context, (tx) => {
    for (const { id } of targets) requireObject(tx, 'backupTarget', id);
    const runs = planStackRestore(tx, request, listings, restrictedCaller(context.origin));
    const batchId = newId(context.random);
    for (const [index, run] of runs.entries()) {
      requireNoRemoval(tx, run);
      const expiring = namesOf(run).find((volume) => isExpiring(tx, run.target, volume));
      if (request.backupId && expiring) throw beingExpired(run.target, expiring);
      createRun(tx, context, {
        ...run,
        batchId,
        id: index === 0 ? batchId : newId(context.random),
      });
    }
    return batchId;
  });
  return { runId: await withOtherTargets(context, restrictedCaller(context.origin), written) };
}

function listBackups(context: BackupContext, spec: BackupTargetSpec): Promise<StoredBackup[]> {
  return callTarget(context, spec, (executor, signal) => executor.list(spec, 'volumes', signal));
}

function beingExpired(target: string, volume: string): SwarmError {
  return conflict(
    `old backups of volume ${volume} are being removed from target ${target}`,
    'Try again when that has finished.',
  );
}
