// Backs up a changed state along with the volumes, so that a recovered secret matches its database.

import { createHash } from 'node:crypto';
import { newId } from '../../../../common/base/ids.ts';
import type { Random } from '../../../../common/base/random.ts';
import { isDigest } from '../../../../common/docker/build/context-manifest.ts';
import {
  BackupRun,
  type BackupTarget,
  BackupRun_Phase as Phase,
  BackupRun_Type as Type,
} from '../../../../proto/gen/swarm/backups.ts';
import type { Meta } from '../../../../proto/gen/swarm/types.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { storesLineage } from '../../../model/volumes/copies/lineage.ts';
import { copyState, stampOf } from '../../../model/volumes/copy-state.ts';
import { isUnfinished } from '../../../model/volumes/restores.ts';
import type { ReadTx, WriteTx } from '../../../store/types.ts';
import { targetNamed } from '../targets/calls.ts';

/** Changes with the specs and the identities of volumes, but not with tasks, statuses or snapshots. */
export function stateDigest(tx: ReadTx): string {
  const spec = ({ id, meta }: { id: string; meta?: Meta | undefined }) =>
    `${id} ${meta?.specVersion?.index}`;
  const services = [...tx.all('service')].filter(({ oneOff }) => !oneOff);
  // Anonymous volumes come and go with their tasks.
  const claims = [...tx.all('claim')].filter(
    (claim) => !isDigest(claim.volume) && !claim.isReleased && copyState(claim) !== 'stale',
  );
  const lines = [
    ...Array.from(tx.all('cluster'), ({ id }) => id),
    ...services.map((service) => `${spec(service)} ${Boolean(service.stopped)}`),
    ...[...tx.all('secret'), ...tx.all('config'), ...tx.all('network')].map(spec),
    ...[...tx.all('backupTarget')].map(spec),
    ...Array.from(tx.all('stack'), (stack) => `${spec(stack)} ${stack.state}`),
    ...claims.map((one) => `${one.id} ${stampOf(one)?.id} ${stampOf(one)?.generation}`),
  ];
  return createHash('sha256').update(lines.sort().join('\n')).digest('base64url');
}

/** For a run that begins now: the archive is read later, so it has at least this state. */
export function digestToStore(tx: WriteTx, run: BackupRun): string | undefined {
  if (run.type !== Type.CLUSTER_BACKUP || run.phase === Phase.PRUNING) return run.stateDigest;
  return storesLineage(tx) ? stateDigest(tx) : undefined;
}

/** `run` has stored its backups. */
export function recordState(tx: WriteTx, { stateDigest, target: name }: BackupRun): void {
  const target = stateDigest && targetNamed(tx, name);
  if (target) tx.update('backupTarget', { ...target, stateDigest });
}

/** `run` has stored volumes. Returns the runs that bring the state on the targets up to date. */
export function queueStateBackups(tx: WriteTx, run: BackupRun, random: Random): string[] {
  const stateRuns = [...tx.all('backupRun')].filter(({ type }) => type === Type.CLUSTER_BACKUP);
  const targets = [...tx.all('backupTarget')].filter((one) => takesState(one, run, stateRuns));
  if (targets.length === 0 || !storesLineage(tx)) return [];
  const digest = stateDigest(tx);
  return targets
    .filter((target) => target.stateDigest !== digest)
    .map(({ spec }) => {
      const target = nameOf(spec);
      const pending = stateRuns
        .filter((one) => one.target === target && isUnfinished(one))
        .find((one) => one.phase === Phase.QUEUED || one.stateDigest === digest);
      if (pending) return pending.id;
      const id = newId(random);
      // Only a policy retries and reports a scheduled run.
      const isScheduled = run.isScheduled && spec?.cluster !== undefined;
      const fields = { id, type: Type.CLUSTER_BACKUP, target, isScheduled, isExtra: true };
      tx.create('backupRun', BackupRun.fromPartial(fields));
      return id;
    });
}

/**
 * A recovery takes the volumes from all targets, so each with a policy needs the current state. One
 * without a policy gets it only with its own volumes, and only if an admin has sent it secrets before.
 */
function takesState(
  { spec, stateDigest }: BackupTarget,
  run: BackupRun,
  stateRuns: readonly BackupRun[],
): boolean {
  if (spec?.cluster) return true;
  const hasSent = ({ target, phase }: BackupRun) =>
    target === run.target && phase !== Phase.FAILED && phase !== Phase.CANCELLED;
  return nameOf(spec) === run.target && (stateDigest !== undefined || stateRuns.some(hasSent));
}
