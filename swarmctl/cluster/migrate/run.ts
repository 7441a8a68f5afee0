// `swarmctl cluster migrate --from`: survey, plan, confirm, and apply one batch at a time.
import { errorMessage } from '../../../common/base/errors.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { confirm } from '../../options/prompt.ts';
import type { Context } from '../../output/context.ts';
import { applyBatch } from './apply/batch.ts';
import { createNetworks, labelNodes } from './apply/objects.ts';
import { validateServices } from './apply/services.ts';
import { removeRehearsalCopies } from './apply/volumes.ts';
import type { Batch, Writer } from './plan/batch.ts';
import { planLines, wayBackLines } from './plan/lines.ts';
import { hasWork, type Plan, planImport, selectServices } from './plan/plan.ts';
import { type MigrateFlags, type Session, say } from './session.ts';
import { connectManager, connectNodes } from './source/connect.ts';
import { NodeFiles } from './source/files.ts';
import { removeHelperServices } from './source/secrets.ts';
import { findPullable, readObjects, surveySource, surveyTarget } from './survey.ts';

const isPossible = ({ blockers }: Batch) => blockers.size === 0;

export async function migrateSwarm(context: Context, flags: MigrateFlags): Promise<void> {
  const session = await openSession(context, flags);
  const plan = planImport(session.source, session.target, flags);
  for (const batch of plan.batches.filter(isPossible)) {
    await validateServices(session, batch.services, batch).catch((error: unknown) => {
      if (!(error instanceof ApiError)) throw error;
      batch.blockers.add(
        `${error.message.replace(/\s+/g, ' ').replace(/\.$/, '')}. Resolve that, or add --exclude SERVICE.`,
      );
    });
  }
  say(
    session,
    `Import from ${session.manager.host} into ${context.api.host}`,
    '',
    ...planLines(plan, flags.start),
  );
  const possible = plan.batches.filter(isPossible);
  if (possible.length < plan.batches.length) context.exit.code = 1;
  const stopped = new Set(
    plan.batches
      .flatMap(({ writers }) => writers)
      .filter(({ workload }) => workload.state === 'stopped'),
  );
  if (flags.dryRun || (possible.length === 0 && plan.batches.length > 0))
    say(session, 'Nothing was changed.');
  else {
    if (possible.some(hasWork) || plan.nodes.some(({ labels }) => Object.keys(labels).length > 0))
      await confirm(context, flags);
    await labelNodes(session, plan.nodes);
    // Fixed subnets come first, so that none is allocated to another network.
    await createNetworks(
      session,
      possible.flatMap(({ networks }) => networks.filter(({ IPAM }) => IPAM)),
    );
    const results = await applyBatches(session, plan, stopped);
    await removeHelpers(session);
    say(session, '', ...(results.length > 0 ? results : ['The source has no services to import.']));
  }
  if (stopped.size > 0)
    say(
      session,
      '',
      'The way back: stop these services here, copy back any data written since, and run on the old manager:',
      ...wayBackLines([...stopped]),
    );
}

async function openSession(context: Context, flags: MigrateFlags): Promise<Session> {
  const cluster = await context.api.ofCluster();
  const target = await surveyTarget(context, cluster);
  const manager = await connectManager(flags);
  const objects = await readObjects(manager.api);
  if (objects.cluster.ID === target.cluster.ID)
    throw new CliError(
      `${flags.from} is the swarm that this command imports into: give --from a manager of the Docker Swarm`,
    );
  const missing = selectServices(objects, flags).filter(
    ({ Spec }) => !target.services.some((one) => one.Spec.Name === Spec.Name),
  );
  const engines = await connectNodes(manager, objects.nodes, flags);
  const source = await surveySource(manager.api, objects, engines);
  const pullable = await findPullable(context, source, missing, flags);
  return {
    context,
    flags,
    cluster,
    source,
    manager: manager.api,
    engines: engines.reached,
    target: { ...target, pullable },
  };
}

/** Returns a line for each batch. */
async function applyBatches(session: Session, plan: Plan, stopped: Set<Writer>): Promise<string[]> {
  const { context, flags } = session;
  let hasFailedCutover = false;
  const shortfallOf = async (batch: Batch): Promise<string | undefined> => {
    if (!isPossible(batch)) return 'blocked, see the plan';
    const isCutover = batch.writers.length > 0 && batch.services.length > 0 && !batch.isRehearsal;
    // The same cause would take the next stack down too.
    if (isCutover && hasFailedCutover) return 'not attempted after that failure';
    say(session, `${hasWork(batch) ? 'Importing' : 'Checking'} ${batch.title}`);
    try {
      await applyBatch(session, batch, stopped);
    } catch (error) {
      hasFailedCutover ||= isCutover;
      return `failed: ${errorMessage(error).trim().replace(/\s+/g, ' ')}`;
    }
    if (batch.isRehearsal)
      return 'rehearsed, not started: the source still writes, so no data was kept here. For the final copy, repeat with --stop-source';
    return flags.start || batch.services.length === 0
      ? undefined
      : 'not started: repeat without --no-start';
  };
  const results: string[] = [];
  for (const batch of plan.batches) {
    const shortfall = await shortfallOf(batch);
    if (shortfall) context.exit.code = 1;
    const success = hasWork(batch) || batch.present.length > 0 ? 'imported' : 'left out';
    results.push(`${batch.title}: ${shortfall ?? success}`);
  }
  return results;
}

async function removeHelpers(session: Session): Promise<void> {
  const warn = (error: unknown) =>
    say(session, `WARNING: temporary helpers remain until the next run: ${errorMessage(error)}`);
  const apis = [session.cluster, ...[...session.engines.values()].map(({ api }) => api)];
  await Promise.all(apis.map((api) => new NodeFiles(api).removeHelpers().catch(warn)));
  await removeHelperServices(session).catch(warn);
  await removeRehearsalCopies(session).catch(warn);
}
