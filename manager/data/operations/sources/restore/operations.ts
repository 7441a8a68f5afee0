import { conflict } from '../../../../../common/base/errors.ts';
import type { BackupRunRef, StartRestoreRequest } from '../../../../../proto/gen/swarm/backups.ts';
import { restrictedCaller } from '../../../../admission/origin.ts';
import { required } from '../../../../admission/required.ts';
import { requireObject } from '../../../../admission/write.ts';
import { nameOf } from '../../../../model/specs/specs.ts';
import { chooseTarget, startRun } from '../../../backups/operations.ts';
import { requireNoRemoval } from '../../../backups/removal-plan.ts';
import { isExpiring } from '../../../backups/retention.ts';
import { type BackupContext, callTarget } from '../../../backups/targets/calls.ts';
import { planRestore, validateRestore } from './plan.ts';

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
  const backups = await callTarget(context, spec, (executor, signal) =>
    executor.list(spec, 'volumes', signal),
  );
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
      throw conflict(
        `old backups of volume ${volume} are being removed from target ${run.target}`,
        'Try again when that has finished.',
      );
    return run;
  });
}
