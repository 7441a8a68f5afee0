// The transactions of a restore.

import { conflict } from '../../../../../common/base/errors.ts';
import { keptName } from '../../../../../common/data/backups/kept-name.ts';
import {
  type BackupRun,
  BackupRun_Phase as Phase,
  type RunVolume,
} from '../../../../../proto/gen/swarm/backups.ts';
import type { VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';
import { KeptCause } from '../../../../../proto/gen/swarm/volumes.ts';
import { requireObject } from '../../../../admission/write.ts';
import { nodeName } from '../../../../model/nodes/node-name.ts';
import { indexMounts } from '../../../../model/volumes/access.ts';
import { claimId, restamp } from '../../../../model/volumes/claims.ts';
import { overruleUnheardNodes } from '../../../../model/volumes/copies/lineage.ts';
import { dataIdsOf, recordProvenance } from '../../../../model/volumes/copies/provenance.ts';
import { keepStandbys, replacingHome } from '../../../../model/volumes/copies/replaced-home.ts';
import { narrow, pinnedUsers, stampOf } from '../../../../model/volumes/copy-state.ts';
import { isAwaited } from '../../../../model/volumes/lost-data.ts';
import { setHandedOver } from '../../../../model/volumes/ownership.ts';
import { claimName } from '../../../../model/volumes/resolve-claim.ts';
import { isAvailable, mayBeHalfInstalled } from '../../../../model/volumes/restores.ts';
import type { ReadTx, WriteTx } from '../../../../store/types.ts';
import { stackOfCopy } from '../../../backups/access.ts';
import { isAheadOfPeers, mayPeerBeInstalled, peersOf } from '../../../backups/batch.ts';
import type { RestoreJob } from '../../../backups/executor.ts';
import { mayStart } from '../../../backups/queue.ts';
import { copiesOfRun, endRun, namesOf } from '../../../backups/records.ts';
import { requireUp } from '../../../holds/checks.ts';
import { fenceTasks } from '../../../holds/fence.ts';
import { createHold, releaseHold } from '../../../holds/holds.ts';
import { originalsFor } from '../../../kept/duplicates.ts';
import { makeCurrent } from '../../../records/adopt.ts';
import { markRestored } from '../../../records/restored-volumes.ts';
import { chooseNode, homesOf, isInPlace, isMisplaced, mountersOf } from './placement.ts';

export function restoreJob(run: BackupRun): RestoreJob {
  const { epoch, nodeId, volumes } = run;
  const id = jobId(run);
  const restored = volumes.map((volume) => {
    const { name, backupId, stack } = volume;
    return { name, backupId, stack, keptAs: isInPlace(volume) ? keptName(name, id) : '' };
  });
  return { id, epoch, nodeId, volumes: restored };
}

/** Chooses the node of a queued restore, unless it has to wait or is no longer needed. */
export function beginRestore(tx: WriteTx, run: BackupRun, now: number): void {
  if (isRecoveryObsolete(tx, run)) {
    const cause = run.copyOf
      ? 'it was released, or its node has joined'
      : 'a node has joined with newer data';
    const warning = `not restored, because ${cause}: ${namesOf(run).join(', ')}`;
    const ended = { ...run, warnings: [...run.warnings, warning] };
    endRun(tx, ended, { phase: Phase.COMPLETED, error: '' }, now);
  } else if (mayStart(tx, run, now)) placeRestore(tx, run);
}

export function placeRestore(tx: WriteTx, run: BackupRun, excluded: readonly string[] = []): void {
  const nodeId = chooseNode(tx, run, excluded);
  tx.update('backupRun', {
    ...withHomes(tx, { ...run, nodeId }),
    phase: Phase.TRANSFERRING,

    stagedOn: [...new Set([...run.stagedOn, nodeId])],
    // The cause of a retry stays until the retry has got past it.
    error: run.failures > 0 ? run.error : '',
  });
}

/** A machine of the lost cluster has joined with its disk, whose data is newer than any backup. */
function isRecoveryObsolete(tx: ReadTx, run: BackupRun): boolean {
  const isBack = (claim: VolumeClaim) => isAvailable(tx, claim) && pinnedUsers(claim).length > 0;
  const isSettled = ({ name, lostClaimId }: RunVolume) => {
    if (!run.copyOf) return homesOf(tx, name).some(isBack);
    const lost = tx.get('claim', lostClaimId ?? '');
    return lostClaimId !== undefined && !(lost && isAwaited(lost));
  };
  return run.isRecovery && !mayBeHalfInstalled(run) && run.volumes.every(isSettled);
}

/** Stops the writers once the whole batch is staged. A run whose placement no longer holds starts over. */
export function holdWriters(tx: WriteTx, run: BackupRun): void {
  const peers = peersOf(tx, run).filter((one) => one.phase === run.phase && one.isAtBarrier);
  const staged = [run, ...peers];
  const outdated = staged.filter((one) => isMisplaced(tx, one) || isRecoveryObsolete(tx, one));
  for (const one of outdated) requeue(tx, one);
  if (outdated.includes(run)) return;
  if (isAheadOfPeers(tx, run)) waitAtBarrier(tx, run);
  else for (const one of staged) takeHolds(tx, one);
}

function waitAtBarrier(tx: WriteTx, run: BackupRun): void {
  tx.update('backupRun', { ...run, isAtBarrier: true, bytes: run.totalBytes, error: '' });
}

function takeHolds(tx: WriteTx, run: BackupRun): void {
  requireSameOwners(tx, run);
  for (const copy of copiesOfRun(run))
    createHold(tx, {
      ...copy,
      holder: run.id,
      reason: `a restore from target ${run.target}`,
      isLeased: false,
    });
  tx.update('backupRun', {
    ...withHomes(tx, run),
    phase: Phase.STOPPING,
    isAtBarrier: undefined,
    bytes: run.totalBytes,
    error: '',
  });
}

/** Whether the records show the node's stamps as they are, so that a change proves the install. */
export function areStampsSettled(tx: ReadTx, run: BackupRun): boolean {
  const isPending = (name: string) => {
    const claim = tx.get('claim', claimId(run.nodeId, name));
    return claim?.desiredStamp && !claim.isMissing;
  };
  return !tx.get('node', run.nodeId)?.volumesUnreported && !namesOf(run).some(isPending);
}

export function beginInstall(tx: WriteTx, run: BackupRun): void {
  requireUp(tx, run.nodeId);
  requireSameOwners(tx, run);
  tx.update('backupRun', {
    ...run,
    phase: Phase.INSTALLING,
    installingOn: [...run.installingOn, run.nodeId],
    volumes: run.volumes.map((volume) => ({
      ...volume,
      replacedVersion: reportedVersion(tx, run, volume),
    })),
  });
}

export function isInstallReported(tx: ReadTx, run: BackupRun): boolean {
  return run.volumes.every(
    (volume) => !['', volume.replacedVersion].includes(reportedVersion(tx, run, volume)),
  );
}

/** The commit point, once the whole batch is installed: the restored copies become the slots' data, and the tasks may start. */
export function completeRestore(
  tx: WriteTx,
  run: BackupRun,
  kept: readonly string[],
  now: number,
): void {
  const volumes = run.volumes.map((volume) => {
    const keptAs = keptName(volume.name, jobId(run));
    return { ...volume, keptAs: kept.includes(keptAs) ? keptAs : '' };
  });
  if (isAheadOfPeers(tx, run)) {
    waitAtBarrier(tx, { ...run, volumes });
    return;
  }
  const warnings = [...run.warnings];
  for (const volume of volumes) {
    const copy = { volume: volume.name, nodeId: run.nodeId };
    warnings.push(...replacingHome(tx, copy, () => claimCopy(tx, run, volume)));
    overruleUnheardNodes(tx, claimId(run.nodeId, volume.name));
    recordSource(tx, run, volume);
    // A deployer's copy has a stack only so that the deployer can use it.
    if (volume.stack && !isInPlace(volume) && !tx.get('volumeAccess', volume.name))
      setHandedOver(tx, volume.name, false);
    // A home without files to keep may have lost them before its node noticed.
    if (volume.isAtHome && !volume.keptAs)
      keepStandbys(tx, volume.name, tx.get('claim', claimId(run.nodeId, volume.name))?.stamp);
  }
  const compared = volumes.map((volume) =>
    originalsFor(tx, claimId(run.nodeId, volume.keptAs)).length > 0
      ? { ...volume, isComparing: true }
      : volume,
  );
  endRun(tx, { ...run, volumes: compared, warnings }, { phase: Phase.COMPLETED, error: '' }, now);
}

/** Fails the run, unless that would start tasks without their data: then it stays to be retried. */
export function failRestore(tx: WriteTx, run: BackupRun, error: string, now: number): void {
  const retried = { ...run, error, failures: run.failures + 1 };
  if (run.installingOn.includes(run.nodeId)) tx.update('backupRun', retried);
  else if (mayFail(tx, run)) endRun(tx, run, { phase: Phase.FAILED, error }, now);
  // The holds stay, or these tasks would run without the rest of their stack.
  else if (run.batchId && run.phase >= Phase.STOPPING && tx.get('node', run.nodeId))
    tx.update('backupRun', { ...retried, phase: Phase.STOPPING });
  else if (run.phase !== Phase.QUEUED) requeue(tx, retried);
  else if (run.error !== error) tx.update('backupRun', { ...run, error });
}

export function requeue(tx: WriteTx, run: BackupRun): void {
  for (const copy of copiesOfRun(run)) releaseHold(tx, copy, run.id);
  tx.update('backupRun', {
    ...run,
    phase: Phase.QUEUED,
    nodeId: '',
    bytes: 0,
    isAtBarrier: undefined,
  });
}

function mayFail(tx: ReadTx, run: BackupRun): boolean {
  if (run.isRecovery || mayBeHalfInstalled(run) || mayPeerBeInstalled(tx, run)) return false;
  return ![run, ...peersOf(tx, run)].some((one) => wouldStartEmpty(tx, one));
}

/** A claim makes its slots wait by itself. Without one, only the run does. */
function wouldStartEmpty(tx: ReadTx, run: BackupRun): boolean {
  const absent = namesOf(run).filter((name) => homesOf(tx, name).length === 0);
  if (absent.length === 0) return false;
  const mounted = [...indexMounts(tx).keys()];
  return mountersOf(tx, absent).length > 0 || absent.some((name) => mounted.includes(name));
}

function withHomes(tx: ReadTx, run: BackupRun): BackupRun {
  const volumes = run.volumes.map((volume) => ({
    ...volume,
    isAtHome: homesOf(tx, volume.name).some(({ nodeId }) => nodeId === run.nodeId),
  }));
  return { ...run, volumes };
}

/** The request was authorized for these owners. */
function requireSameOwners(tx: ReadTx, run: BackupRun): void {
  if (run.isRecovery || mayBeHalfInstalled(run)) return;
  for (const { name, stack } of run.volumes) {
    const hasData = tx.get('claim', claimId(run.nodeId, name))?.stamp;
    if (hasData && stackOfCopy(tx, run.nodeId, name) !== stack)
      throw conflict(
        `volume ${name} on ${nodeName(tx, run.nodeId)} now has another owner`,
        'Start the restore again.',
      );
  }
}

/** Returns warnings. */
function claimCopy(tx: WriteTx, { nodeId, copyOf }: BackupRun, volume: RunVolume): string[] {
  const copy = { volume: volume.name, nodeId };
  const elsewhere = homesOf(tx, volume.name).filter((home) => home.nodeId !== nodeId);
  const claim = markRestored(tx, copy);
  const [former] = narrow(elsewhere, (home) => !isAvailable(tx, home));
  if (!former || copyOf || volume.isAtHome || !isInPlace(volume)) return [];
  const superseded = makeCurrent(tx, claim, former, KeptCause.RESTORE);
  fenceTasks(tx, former);
  // The lost node may have installed the next generation without reporting it.
  const { generation = 0 } = stampOf(requireObject(tx, 'claim', claim.id)) ?? {};
  restamp(tx, claim.id, { generation: generation + 1 });
  return superseded
    .filter((old) => tx.get('node', old.nodeId))
    .map((old) => `the replaced volume ${claimName(tx, old)} is kept until you remove it`);
}

/** A per-node copy also takes the place of the lost one, whose services then stop waiting. */
function recordSource(tx: WriteTx, { nodeId }: BackupRun, volume: RunVolume): void {
  const claim = requireObject(tx, 'claim', claimId(nodeId, volume.name));
  const lost = tx.get('claim', volume.lostClaimId ?? '');
  const dataIds = [...(lost ? [lost] : []), claim].flatMap((one) => dataIdsOf(tx, one));
  recordProvenance(tx, claim.id, { backupId: volume.backupId, dataIds });
  if (lost) tx.remove('claim', lost.id);
}

function reportedVersion(tx: ReadTx, { nodeId }: BackupRun, { name }: RunVolume): string {
  const { stamp, isMissing } = tx.get('claim', claimId(nodeId, name)) ?? {};
  return stamp && !isMissing ? `${stamp.id}/${stamp.generation}` : '';
}

/** A machine that joins again during the install must install anew, or no stamp would change. */
function jobId({ id, nodeId }: BackupRun): string {
  return `${id}-${nodeId}`;
}
