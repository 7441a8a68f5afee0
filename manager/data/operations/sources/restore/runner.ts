import type { JobOptions } from '../../../../../common/backups/snapshot.ts';
import { errorMessage, failedPrecondition, isSwarmError } from '../../../../../common/errors.ts';
import {
  type BackupRun,
  type BackupTargetSpec,
  BackupRun_Phase as Phase,
} from '../../../../../proto/gen/swarm/backups.ts';
import { requireObject } from '../../../../admission/write.ts';
import { nodeName } from '../../../../model/node-name.ts';
import { isDown } from '../../../../model/nodes.ts';
import type { WriteTx } from '../../../../store/types.ts';
import { mayStart } from '../../../backups/queue.ts';
import { copiesOfRun, endRun, namesOf } from '../../../backups/records.ts';
import type { RunComponents, RunSession } from '../../../backups/run-session.ts';
import { callNodes, isRetryable } from '../../node-calls.ts';
import { waitUntilReported, waitUntilStopped } from '../../waits.ts';
import {
  areStampsSettled,
  beginInstall,
  completeRestore,
  failRestore,
  holdWriters,
  isInstallReported,
  isRecoveryObsolete,
  placeRestore,
  requeue,
  restoreJob,
} from './steps.ts';

/** Takes a restore from its stored phase as far as it can go. Each phase is committed first, and can be repeated. */
export async function runRestore(session: RunSession): Promise<void> {
  try {
    await session.write(begin);
    if (session.run.phase === Phase.TRANSFERRING) await download(session);
    if (session.run.phase === Phase.STOPPING) await stopWriters(session);
    if (session.run.phase === Phase.INSTALLING) await install(session);
  } catch (cause) {
    const error = session.describe(cause);
    const isUntouched =
      session.run.phase === Phase.INSTALLING && (await hasInstalledNothing(session));
    await session.write((tx, run, now) => {
      const installingOn = run.installingOn.filter((id) => !isUntouched || id !== run.nodeId);
      failRestore(tx, { ...run, installingOn }, error, now);
    });
  }
}

/** Removes what an ended restore has staged. A node that is down is cleaned up when it returns. */
export async function cleanUpRestore(
  { store, clock, logger, backupExecutor }: RunComponents,
  run: BackupRun,
  signal: AbortSignal,
): Promise<void> {
  for (const nodeId of run.stagedOn) {
    const node = store.view((tx) => tx.get('node', nodeId));
    if (node) {
      if (isDown(node) || !backupExecutor) continue;
      // No session raises the epoch of a run that has ended, so this one fences them all.
      const job = restoreJob({ ...run, nodeId, epoch: run.epoch + 1 });
      await callNodes(clock, { signal }, (limit) => backupExecutor.abandon(job, limit)).catch(
        (error) => {
          if (signal.aborted || isRetryable(error)) throw error;
          logger.warn(
            { run: run.id, nodeId, err: errorMessage(error) },
            'failed to remove a staged restore',
          );
        },
      );
    }
    await store.update((tx) => {
      const current = requireObject(tx, 'backupRun', run.id);
      tx.update('backupRun', {
        ...current,
        stagedOn: current.stagedOn.filter((id) => id !== nodeId),
      });
    });
  }
}

function begin(tx: WriteTx, run: BackupRun, now: number): void {
  if (run.phase !== Phase.QUEUED) {
    if (run.phase === Phase.INSTALLING && !tx.get('node', run.nodeId))
      requeue(tx, { ...run, requestedNodeId: '' });
    else tx.update('backupRun', { ...run, epoch: run.epoch + 1 });
  } else if (isRecoveryObsolete(tx, run)) {
    const warnings = [
      ...run.warnings,
      `not restored, because a node has joined with newer data: ${namesOf(run).join(', ')}`,
    ];
    endRun(tx, { ...run, warnings }, { phase: Phase.COMPLETED, error: '' }, now);
  } else if (mayStart(tx, run, now)) placeRestore(tx, run);
}

async function download(session: RunSession): Promise<void> {
  const lacking: string[] = [];
  for (;;) {
    const problem = await callNode(session, (_, { signal }) => session.probe(signal));
    if (!problem) break;
    lacking.push(session.run.nodeId);
    await session
      .write((tx, run) => placeRestore(tx, run, lacking))
      .catch((error) => {
        throw isSwarmError(error, 'SWM_FAILED_PRECONDITION') ? problem : error;
      });
  }
  await stage(session);
  await session.write(holdWriters);
}

function stage(session: RunSession): Promise<void> {
  return callNode(session, (target, options) =>
    session.executor.stage(target, restoreJob(session.run), options),
  );
}

async function stopWriters(session: RunSession): Promise<void> {
  const { components, run, signal } = session;
  await waitUntilStopped(components, copiesOfRun(run), signal);
  await waitUntilReported(components, (tx) => areStampsSettled(tx, run), signal);
  await session.write(beginInstall);
}

async function install(session: RunSession): Promise<void> {
  const { components, run, signal } = session;
  const swap = () =>
    callNode(session, (_, options) => session.executor.install(restoreJob(run), options.signal));
  const { kept } = await swap().catch(async (error) => {
    if (run.failures === 0 || isRetryable(error)) throw error;
    // The node may have lost what it had staged.
    await stage(session);
    return swap();
  });
  await waitUntilReported(components, (tx) => isInstallReported(tx, run), signal);
  await session.write((tx, current, now) => completeRestore(tx, current, kept, now));
}

/** False if the node cannot tell. The new epoch keeps a delayed install from running after the answer. */
async function hasInstalledNothing(session: RunSession): Promise<boolean> {
  await session.fence();
  const job = restoreJob(session.run);
  return callNode(session, (_, { signal }) => session.executor.hasBegunInstall(job, signal)).then(
    (hasBegun) => !hasBegun,
    () => false,
  );
}

/** Gives up as soon as the run's node is marked down. */
function callNode<T>(
  session: RunSession,
  job: (target: BackupTargetSpec, options: JobOptions) => Promise<T>,
): Promise<T> {
  const { nodeId, phase } = session.run;
  return session.call(async (target, options) => {
    session.components.store.view((tx) => {
      if (!isDown(tx.get('node', nodeId))) return;
      const hint = `Start the node. If it is lost, "swarmctl node rm ${nodeId}" lets the restore continue on another.`;
      throw failedPrecondition(
        `node ${nodeName(tx, nodeId)} is down`,
        phase === Phase.INSTALLING ? hint : undefined,
      );
    });
    return job(target, options);
  });
}
