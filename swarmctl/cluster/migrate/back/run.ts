// `cluster migrate --back`. The source starts last, so at no point have both sides written.

import type { TaskObject } from '../../../../common/api/docker/objects.ts';
import { errorMessage } from '../../../../common/base/errors.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { IMPORT_LIMITS } from '../../../../common/limits/import.ts';
import { CliError } from '../../../base/cli-error.ts';
import { ApiError, filtersQuery, ignoreNotFound } from '../../../client/client.ts';
import { poll } from '../../../client/poll.ts';
import { confirm } from '../../../options/prompt.ts';
import { findStack, stackFilter, stackPath } from '../../../stack/api.ts';
import { removeMigration } from '../../../stack/migration-store.ts';
import { removeHelperImages, removeHelpers } from '../apply/cleanup.ts';
import { actOnServices } from '../apply/lifecycle.ts';
import { markPending, restoreRecords } from '../apply/records.ts';
import { volumeAt } from '../apply/volumes.ts';
import type { Target, Volume } from '../model.ts';
import { namesOf, unitOf } from '../plan/batch.ts';
import type { Location } from '../plan/data-plan.ts';
import { listed, unique } from '../plan/scope.ts';
import { isUsed } from '../plan/volumes.ts';
import type { Workload } from '../plan/workloads.ts';
import type { Session } from '../session.ts';
import { commandFor, engineOf, say } from '../session.ts';
import { NodeFiles } from '../source/files.ts';
import { activeWriters, restartWriters, waitUntilRunning } from '../source/writers.ts';
import { type BackPlan, backLines, planBack, type ReturnedCopy } from './plan.ts';
import { SourceData } from './source-data.ts';

export async function goBack(session: Session): Promise<void> {
  const { context, flags, source, target } = session;
  const plan = planBack(source, target, flags);
  await noteEdits(session, plan).finally(() => removeHelperImages(session));
  say(
    session,
    `Return from ${context.api.host} to ${session.manager.host}`,
    '',
    ...backLines(plan),
  );
  if (plan.blockers.size > 0) context.exit.code = 1;
  if (flags.dryRun || plan.blockers.size > 0) return say(session, 'Nothing was changed.');
  if (plan.imported.length + plan.copies.length + plan.writers.length > 0)
    await confirm(context, flags);
  const records = new Map(
    [...target.records].filter(([name]) => plan.imported.some(({ stack }) => stack === name)),
  );
  try {
    const redundant = await redundantCopies(session, plan);
    await returnData(session, plan, records);
    await removeServices(session, plan.imported);
    for (const { to } of redundant) await removeCopy(session, to);
    await startSource(session, plan);
    for (const stack of records.keys()) await removeMigration(context.api, stack);
  } finally {
    await removeHelpers(session);
  }
  say(session, '', `${plan.title}: back at the source`);
}

async function noteEdits(session: Session, { copies, notes }: BackPlan): Promise<void> {
  for (const { from, digest } of copies.filter((one) => one.hasWrites && one.digest)) {
    const now = await new NodeFiles(engineOf(session, from.nodeId).api).describe(from.name, []);
    if (now.digest !== digest)
      notes.add(
        `${from.text} has changed at the source since the cutover. Any edits there are moved aside with it.`,
      );
  }
}

/** The copies whose files the source will have. */
async function redundantCopies(session: Session, { copies }: BackPlan): Promise<ReturnedCopy[]> {
  const redundant: ReturnedCopy[] = [];
  for (const copy of copies) {
    if (!copy.mayDiffer || (await new SourceData(session, copy).hasVolume())) redundant.push(copy);
    else
      say(
        session,
        `WARNING: volume ${copy.to.text} differs from ${copy.from.text}, and stays here. To get its files: swarmctl volume export ${copy.to.text} -o FILE`,
      );
  }
  return redundant;
}

/** If it fails, the services run here again: their volumes are unchanged. */
async function returnData(
  session: Session,
  plan: BackPlan,
  records: Target['records'],
): Promise<void> {
  const { cluster, source } = session;
  const { workloads, imported, writers } = plan;
  const images = unique(workloads.flatMap(({ name }) => source.images.get(name)?.id ?? []));
  const prepared = new Map<ReturnedCopy, SourceData>();
  const prepare = async (copy: ReturnedCopy) => {
    const data = new SourceData(session, copy);
    await data.prepare(images);
    prepared.set(copy, data);
  };
  const requireIdleSource = async () => {
    if (prepared.size === 0) return;
    const active = await activeWriters(session, { writers, copies: [...prepared.keys()] });
    if (active.length > 0)
      throw new CliError(
        `${listed(active)} can write to the data at the source: stop that, and repeat the command`,
      );
  };
  // Records the stops that a user made, so that a repeat starts those services too.
  await session.control.stop(session, writers);
  for (const copy of plan.copies.filter(({ hasWrites }) => hasWrites)) await prepare(copy);
  await requireIdleSource();

  await markPending(session, records, commandFor(session, workloads, '--back'));
  try {
    await stopServices(session, imported);
    // A rollout may have reached a volume since the plan.
    for (const copy of plan.copies.filter((one) => one.isWritable && !one.hasWrites))
      if (isUsed(await cluster.get<Volume>(volumeAt(copy.to)))) await prepare(copy);
    await requireIdleSource();
    const before = await taskIds(session, imported);
    for (const data of prepared.values()) await data.replace();
    await requireIdleSource();
    if ((await taskIds(session, imported)).some((id) => !before.includes(id)))
      throw new CliError('a task has started here during the copy: repeat the command');
  } catch (error) {
    await resume(session, imported, records).catch((cause: unknown) =>
      say(session, `Cannot restart the services here: ${errorMessage(cause)}`),
    );
    throw error;
  }
}

async function stopServices(session: Session, workloads: readonly Workload[]): Promise<void> {
  if (workloads.length === 0) return;
  say(session, `Stopping ${listed(unique(workloads.map(unitOf)))} here`);
  for (const [name, members] of groupBy(workloads, ({ stack }) => stack)) {
    const { State, Revision } = (name && (await findStack(session.context, name))) || {};
    // The cutover's own rollout may never end, and has nothing that a repeat could not create again.
    if (State === 'removing' || (State === 'deploying' && Revision === 1))
      await removeServices(session, members);
    else await actOnServices(session, members, 'stop');
  }
}

async function resume(
  session: Session,
  workloads: readonly Workload[],
  records: Target['records'],
): Promise<void> {
  await restoreRecords(session, records);
  await actOnServices(session, workloads, 'start');
  say(
    session,
    'The cluster keeps the data, and the services that it had are started again. Do not start them at the source.',
  );
}

async function taskIds({ context }: Session, workloads: readonly Workload[]): Promise<string[]> {
  const ids: string[] = [];
  for (const filter of unique(
    workloads.map(({ name, stack }) => (stack ? stackFilter(stack) : `service=${name}`)),
  )) {
    const tasks = await context.api
      .get<TaskObject[]>('/tasks', filtersQuery([filter]))
      .catch(ignoreNotFound);
    ids.push(...(tasks ?? []).map(({ ID }) => ID));
  }
  return ids;
}

async function removeServices(session: Session, workloads: readonly Workload[]): Promise<void> {
  const paths = new Map(
    workloads.map((one) => [
      unitOf(one),
      one.stack ? stackPath(one.stack) : `/services/${one.name}`,
    ]),
  );
  for (const [unit, path] of paths) {
    say(session, `Removing ${unit} here`);
    await session.context.api.delete(path).catch(ignoreNotFound);
  }
}

/** Waits for the node to remove the tasks' containers, which hold the volume. */
async function removeCopy(session: Session, at: Location): Promise<void> {
  say(session, `Removing volume ${at.text}`);
  const deadline = performance.now() + IMPORT_LIMITS.stop.max * 1000;
  const attempt = () =>
    session.cluster
      .delete(volumeAt(at))
      .catch(ignoreNotFound)
      .then(
        () => undefined,
        (error: unknown) => error,
      );
  for await (const error of poll(attempt)) {
    if (!error) return;
    if (!(error instanceof ApiError && error.status === 409) || performance.now() > deadline)
      throw new CliError(
        `cannot remove volume ${at.text} (${errorMessage(error)}). The source has its data, and starts when you repeat the command`,
      );
  }
}

async function startSource(session: Session, { writers, imported }: BackPlan): Promise<void> {
  const sure = writers.filter(({ wayBack }) => !wayBack.caveat);
  if (sure.length > 0) say(session, `Starting ${namesOf(sure)} at the source`);
  await restartWriters(session, sure);
  // An interrupted run may have started these, and not seen them run.
  for (const workload of imported.filter(({ state }) => state === 'live'))
    await waitUntilRunning(session, workload, 1);
  const unsure = writers.filter((one) => !sure.includes(one));
  for (const { wayBack } of unsure)
    say(session, `${wayBack.caveat} To start it:`, `  ${wayBack.command}`);
  if (unsure.length > 0)
    throw new CliError(`the data is back, but you must start ${namesOf(unsure)} yourself`);
}
