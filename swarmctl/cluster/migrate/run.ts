// `swarmctl cluster migrate --from`: survey, plan, confirm, and apply one batch at a time.

import { errorMessage } from '../../../common/base/errors.ts';
import { CliError } from '../../base/cli-error.ts';
import { ApiError } from '../../client/client.ts';
import { confirm } from '../../options/prompt.ts';
import type { Context } from '../../output/context.ts';
import { applyBatch } from './apply/batch.ts';
import { removeHelperImages, removeHelpers } from './apply/cleanup.ts';
import { createNetworks, labelNodes } from './apply/objects.ts';
import { removeRehearsalCopies } from './apply/volumes.ts';
import { goBack } from './back/run.ts';
import { type HostPath, placeKey } from './model.ts';
import { openSession } from './open-session.ts';
import type { Batch, Writer } from './plan/batch.ts';
import { planLines } from './plan/lines.ts';
import { hasWork, type Plan, planImport } from './plan/plan.ts';
import { commandFor, engineOf, type MigrateFlags, type Session, say } from './session.ts';
import { NodeFiles } from './source/files.ts';

const REHEARSED =
  'rehearsed, not started: the source still writes, so no data was kept here. For the cutover, use --stop-source, without --no-start';

const isPossible = ({ blockers }: Batch) => blockers.size === 0;

export async function migrateSwarm(context: Context, flags: MigrateFlags): Promise<void> {
  const session = await openSession(context, flags);
  await (flags.back ? goBack(session) : moveIn(session));
}

async function moveIn(session: Session): Promise<void> {
  const { context, flags } = session;
  const plan = await checkedPlan(session).finally(() => removeHelperImages(session));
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
      .filter(
        ({ workload }) =>
          workload.state === 'stopped' && (workload.movedTo || !session.source.project),
      ),
  );
  if (flags.dryRun || (possible.length === 0 && plan.batches.length > 0))
    say(session, 'Nothing was changed.');
  else {
    if (possible.some(hasWork) || plan.nodes.some(({ labels }) => Object.keys(labels).length > 0))
      await confirm(context, flags);
    // An interrupted rehearsal's copies would take the disk space of this run's.
    await removeRehearsalCopies(session);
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
      'The way back, with the data that is written here:',
      `  ${commandFor(
        session,
        [...stopped].map(({ workload }) => workload),
        '--back',
      )}`,
    );
}

async function checkedPlan(session: Session): Promise<Plan> {
  const plan = await planWithHostPaths(session);
  for (const batch of plan.batches.filter((one) => isPossible(one) && one.services.length > 0)) {
    await session.deployer.check(session, batch, plan).catch((error: unknown) => {
      if (!(error instanceof ApiError || error instanceof CliError)) throw error;
      batch.blockers.add(
        `${error.message.replace(/\s+/g, ' ').replace(/\.$/, '')}. To leave a service out, add --exclude SERVICE.`,
      );
    });
  }
  return plan;
}

/** Reads the host paths that the plan would copy, and plans again. */
async function planWithHostPaths(session: Session): Promise<Plan> {
  const { source, target, flags, deployer } = session;
  const paths = new Map<string, HostPath>();
  for (;;) {
    const plan = planImport({ ...source, paths }, target, flags);
    const unread = plan.batches
      .flatMap(({ copies }) => copies)
      .flatMap(({ from, bind }) => (bind && !paths.has(placeKey(from)) ? { from, bind } : []));
    if (unread.length === 0) return plan;
    // What a path hides depends on the kinds of the paths below it.
    const innermost = unread.filter(({ bind }) => bind.hidden.length === 0);
    for (const { from, bind } of innermost.length > 0 ? innermost : unread) {
      const found = await new NodeFiles(engineOf(session, from.nodeId).api).describe(
        from.name,
        bind.hidden,
      );
      const isInProject = found.digest !== undefined && found.digest === deployer.digestOf?.(bind);
      paths.set(placeKey(from), { ...found, isInProject });
    }
  }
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
    return batch.isRehearsal && flags.start ? REHEARSED : undefined;
  };
  const results: string[] = [];
  for (const batch of plan.batches) {
    const shortfall = await shortfallOf(batch);
    if (shortfall) context.exit.code = 1;
    results.push(`${batch.title}: ${shortfall ?? successOf(batch, flags)}`);
  }
  return results;
}

function successOf(batch: Batch, { start }: MigrateFlags): string {
  if (batch.isRehearsal) return REHEARSED;
  if (!start && batch.services.length > 0) return 'not started: repeat without --no-start';
  return hasWork(batch) || batch.present.length > 0 ? 'imported' : 'left out';
}
