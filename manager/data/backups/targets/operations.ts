import { unlessAborted } from '../../../../common/async/abort.ts';
import { deadline } from '../../../../common/async/deadline.ts';
import { Mutex, Semaphore } from '../../../../common/async/semaphore.ts';
import { conflict, failedPrecondition, invalid } from '../../../../common/base/errors.ts';
import { newId } from '../../../../common/base/ids.ts';
import { plural, truncatedList } from '../../../../common/base/text.ts';
import { BACKUP_RUN_LIMITS } from '../../../../common/limits/backup-runs.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import {
  BackupTarget,
  BackupTargetResponse,
  type BackupTargetSpec,
  type CreateBackupTargetRequest,
  type RemoveBackupTargetRequest,
  type UpdateBackupTargetRequest,
} from '../../../../proto/gen/swarm/backups.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { checkFeatures } from '../../../admission/feature-gate.ts';
import { required } from '../../../admission/required.ts';
import { requireObject, writeObject, writeOnce } from '../../../admission/write.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { isDown } from '../../../model/nodes/nodes.ts';
import { nameOf } from '../../../model/specs/specs.ts';
import { policiesOf } from '../../../model/volumes/copies/protection.ts';
import { hasStamps } from '../../../model/volumes/copy-state.ts';
import { isUnfinishedRestore, requireNoRestore } from '../../../model/volumes/restores.ts';
import type { ReadTx, Store } from '../../../store/types.ts';
import { requirePort } from '../../node-calls.ts';
import type { BackupExecutor } from '../executor.ts';
import { unfinishedRuns } from '../records.ts';
import {
  type BackupContext,
  callTarget,
  directoryProblem,
  isDirectory,
  requireTarget,
  targetNamed,
} from './calls.ts';
import { admitTarget, isForTarget } from './spec.ts';

const NAMES_SHOWN = 10;
const PROBE_TIMEOUT_MS = 20_000;
const PROBES_AT_A_TIME = 16;

/** By store. Two addresses may name one repository, which concurrent initializations would break. */
const initLocks = new WeakMap<Store, Mutex>();

/** Tests the target, and initializes it unless it holds a repository. */
export async function createBackupTarget(
  context: BackupContext,
  request: CreateBackupTargetRequest,
): Promise<BackupTargetResponse> {
  const spec = admitTarget(required(request, 'spec'));
  const draft = BackupTarget.fromPartial({ id: newId(context.random), spec });
  try {
    await context.store.update((tx) => checkNewTarget(tx, draft));
  } catch (error) {
    // The conflict may be with an earlier attempt of this request.
    const targetId = await writeOnce(context, () => {
      throw error;
    });
    return BackupTargetResponse.fromPartial({ targetId });
  }
  const { repositoryId, wasInitialized } = await callTarget(context, spec, (executor, signal) =>
    prepare(context.store, executor, spec, signal),
  );
  const target = { ...draft, repositoryId };
  const warnings = isDirectory(spec) ? await probeNodes(context, target) : [];
  const { id } = await writeObject(context, 'backupTarget', (tx) => {
    checkNewTarget(tx, target);
    tx.create('backupTarget', target);
    return target;
  });
  return { targetId: id, wasInitialized, warnings };
}

/** New credentials are stored only if they can write to the same repository. */
export async function updateBackupTarget(
  context: BackupContext,
  request: UpdateBackupTargetRequest,
): Promise<BackupTargetResponse> {
  const { name, credentials, cluster, removesCluster } = request;
  if (cluster && removesCluster)
    throw invalid("the cluster's backup policy cannot be both set and removed");
  const changed = (target: BackupTarget): BackupTargetSpec =>
    admitTarget({
      ...required(target, 'spec'),
      ...(credentials && { credentials }),
      ...((cluster || removesCluster) && { cluster }),
    });
  const stored = await context.store.update((tx) => requireTarget(tx, name));
  const spec = changed(stored);
  if (credentials) {
    const { repositoryId } = await callTarget(context, spec, async (executor, signal) => {
      // Listing fails without a repository, where preparing would create one.
      await executor.list(spec, 'volumes', signal);
      return prepare(context.store, executor, spec, signal);
    });
    if (repositoryId !== stored.repositoryId)
      throw failedPrecondition(
        `the address of target ${name} now holds another repository`,
        'Remove the target, and add it again.',
      );
  }
  const targetId = await writeOnce(context, (tx) => {
    const target = requireObject(tx, 'backupTarget', stored.id);
    tx.update('backupTarget', { ...target, spec: changed(target) });
    return target.id;
  });
  return BackupTargetResponse.fromPartial({ targetId });
}

/** Leaves the repository as it is. With `force`, the target's unfinished backups fail. */
export async function removeBackupTarget(
  context: BackupContext,
  { name, force }: RemoveBackupTargetRequest,
): Promise<BackupTargetResponse> {
  const warnings: string[] = [];
  const targetId = await writeOnce(context, (tx) => {
    const { id, spec } = requireTarget(tx, name);
    const runs = unfinishedRuns(tx).filter(({ target }) => target === nameOf(spec));
    for (const { volumes } of runs.filter(isUnfinishedRestore))
      for (const volume of volumes) requireNoRestore(tx, volume.name);
    const users = [...tx.all('protection')]
      .filter((protection) => isForTarget(policiesOf(protection).backup, name))
      .map((protection) => protection.id);
    const list = truncatedList(users.sort(), NAMES_SHOWN);
    if (users.length > 0 && !force)
      throw conflict(
        `backup target ${name} is used by the policy of ${list}`,
        'Change the policies, or use --force.',
      );
    if (runs.length > 0 && !force)
      throw conflict(
        `backup target ${name} has ${plural(runs.length, 'unfinished run')}`,
        'Try again later, or use --force.',
      );
    if (users.length > 0) warnings.push(`no longer backed up: ${list}`);
    tx.remove('backupTarget', id);
    return id;
  });
  return { targetId, wasInitialized: false, warnings };
}

function checkNewTarget(tx: ReadTx, target: BackupTarget): void {
  const name = nameOf(target.spec);
  checkFeatures(tx, 'backupTarget', { before: undefined, after: target });
  if (targetNamed(tx, name)) throw conflict(`backup target ${name} already exists`);
  checkLimit(BACKUP_RUN_LIMITS.targets, 'backup targets', tx.count('backupTarget') + 1);
  const path = `${target.spec?.address}/`;
  for (const { spec, repositoryId } of tx.all('backupTarget')) {
    // Runs are serialized by target.
    if (repositoryId === target.repositoryId || path === `${spec?.address}/`)
      throw conflict(`this repository is already backup target ${nameOf(spec)}`);
    if (path.startsWith(`${spec?.address}/`) || spec?.address.startsWith(path))
      throw conflict(
        `the address overlaps that of backup target ${nameOf(spec)}`,
        'Choose a directory beside it.',
      );
  }
}

function prepare(
  store: Store,
  executor: BackupExecutor,
  spec: BackupTargetSpec,
  signal: AbortSignal,
): ReturnType<BackupExecutor['prepare']> {
  const lock = initLocks.get(store) ?? new Mutex();
  initLocks.set(store, lock);
  return lock.run(async () => {
    // An empty write fails on a former leader, whose successor may be initializing already.
    await store.update(() => signal.throwIfAborted());
    return executor.prepare(spec, signal);
  });
}

/** Warnings only: the nodes that lack the directory may have no volumes. */
async function probeNodes(
  { store, clock, backupExecutor }: BackupContext,
  target: BackupTarget,
): Promise<string[]> {
  const tx = store.view((committed) => committed);
  const limit = deadline(clock, PROBE_TIMEOUT_MS);
  const probes = new Semaphore(PROBES_AT_A_TIME);
  const lacking: string[] = [];
  const unchecked: string[] = [];
  const probe = async (node: Node): Promise<unknown> => {
    const name = nodeName(tx, node.id);
    if (isDown(node) || !hasStamps(tx, node.id) || limit.isOver) return unchecked.push(name);
    const problem = directoryProblem(requirePort(backupExecutor), target, node.id, limit.signal);
    return unlessAborted(problem, limit.signal).then(
      (found) => found && lacking.push(name),
      () => unchecked.push(name),
    );
  };
  await Promise.all([...tx.all('node')].map((node) => probes.run(() => probe(node))));
  limit.cancel();
  const path = target.spec?.address;
  const [without, unknown] = [lacking, unchecked].map((names) =>
    truncatedList(names.sort(), NAMES_SHOWN),
  );
  const warnings: string[] = [];
  if (without)
    warnings.push(
      `${path} is not this repository on ${without}: mount the same file system on all managers, and on the nodes with volumes to back up`,
    );
  if (unknown) warnings.push(`${path} could not be checked on ${unknown}`);
  return warnings;
}
