import { unlessAborted } from '../../../../common/async/abort.ts';
import { within } from '../../../../common/async/deadline.ts';
import {
  errorMessage,
  failedPrecondition,
  isSwarmError,
  SwarmError,
} from '../../../../common/base/errors.ts';
import { redactSecrets } from '../../../../common/data/backups/redact.ts';
import { BACKUP_RUN_LIMITS } from '../../../../common/limits/backup-runs.ts';
import type { BackupTarget, BackupTargetSpec } from '../../../../proto/gen/swarm/backups.ts';
import { required } from '../../../admission/required.ts';
import type { ControlContext } from '../../../admission/write.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import type { ReadTx } from '../../../store/types.ts';
import { requirePort } from '../../node-calls.ts';
import type { BackupExecutor } from '../executor.ts';

export interface BackupContext extends ControlContext {
  readonly backupExecutor?: BackupExecutor | undefined;
}

export function targetNamed(tx: ReadTx, name: string): BackupTarget | undefined {
  return tx.find('backupTarget', { name })[0];
}

export function requireTarget(tx: ReadTx, name: string): BackupTarget {
  const target = targetNamed(tx, name);
  if (target) return target;
  throw new SwarmError('SWM_NOT_FOUND', `backup target ${name} not found`, {
    hint: '"swarmctl backup target ls" lists the targets.',
  });
}

export function isDirectory({ address }: BackupTargetSpec): boolean {
  return address.startsWith('/');
}

export function withoutCredentials(spec: BackupTargetSpec | undefined, error: unknown): SwarmError {
  const redact = (text: string) => redactSecrets(text, spec);
  if (!isSwarmError(error)) return new SwarmError('SWM_INTERNAL', redact(errorMessage(error)));
  return new SwarmError(error.code, redact(error.message), {
    hint: error.hint && redact(error.hint),
  });
}

/** Runs restic while a client waits. */
export async function callTarget<T>(
  { clock, backupExecutor }: Pick<BackupContext, 'clock' | 'backupExecutor'>,
  spec: BackupTargetSpec,
  call: (executor: BackupExecutor, signal: AbortSignal) => Promise<T>,
  timeoutSeconds: number = BACKUP_RUN_LIMITS.request.max,
): Promise<T> {
  const executor = requirePort(backupExecutor);
  const late = () =>
    new SwarmError(
      'SWM_TIMEOUT',
      `backup target ${nameOf(spec)} did not answer within ${timeoutSeconds} s`,
    );
  try {
    return await within(clock, { ms: timeoutSeconds * 1_000, late }, (signal) =>
      unlessAborted(call(executor, signal), signal),
    );
  } catch (cause) {
    const error = withoutCredentials(spec, cause);
    // A forwarding manager would take this code for an unreachable leader.
    throw error.code === 'SWM_UNAVAILABLE' ? failedPrecondition(error.message, error.hint) : error;
  }
}

/** Why a node cannot use a directory target. Rejects if the node is unreachable. */
export async function directoryProblem(
  executor: BackupExecutor,
  target: Pick<BackupTarget, 'spec' | 'repositoryId'>,
  nodeId: string,
  signal: AbortSignal,
): Promise<string | undefined> {
  try {
    const found = await executor.probe(required(target, 'spec'), nodeId, signal);
    return found === target.repositoryId ? undefined : 'the directory holds another repository';
  } catch (error) {
    if (signal.aborted || isSwarmError(error, 'SWM_UNAVAILABLE')) throw error;
    return withoutCredentials(target.spec, error).message;
  }
}
