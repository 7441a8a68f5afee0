import type { ServiceObject } from '../../common/api/docker/objects.ts';
import type { ServicePlan } from '../../common/api/stacks/stack.ts';
import { RELEASES_FEATURE_LEVEL } from '../../common/api/workloads/releases.ts';
import { wording } from '../../common/remedies/advise.ts';
import { apiSubject } from '../../common/remedies/subject.ts';
import { CliError } from '../base/cli-error.ts';
import { ApiError } from '../client/client.ts';
import type { RestoreAccessFlag } from '../options/restore-access.ts';
import { type Context, describeError, print } from '../output/context.ts';
import { escapeLine } from '../output/text-output.ts';
import { waitUntilConverged } from './progress/progress.ts';
import { waitForServiceRoutes } from './routes.ts';
import { stacksOf, watchSite } from './site.ts';
import type { CommonFlags } from './spec/flags.ts';
import { submitUpdate } from './submit-update.ts';
import { requireSupport } from './support.ts';

interface RollbackFlags extends CommonFlags, RestoreAccessFlag {
  readonly release?: boolean;
}

export async function rollback(
  context: Context,
  name: string,
  flags: RollbackFlags,
): Promise<void> {
  if (flags.release) await requireSupport(context, RELEASES_FEATURE_LEVEL, 'rollback --release');
  const service = await context.api.get<ServiceObject>(`/services/${encodeURIComponent(name)}`);
  const query = {
    rollback: flags.release ? 'release' : 'previous',
    ...(flags.restoreAccess && { restoreAccess: '1' }),
  };
  const warned = flags.dryRun ? [] : await preview(context, service, query, flags);
  const confirmSite = await watchSite(
    context,
    stacksOf(flags.dryRun || flags.detach ? [] : [service]),
  );
  await submitUpdate(context, service, { query, body: service.Spec }, { ...flags, warned }).catch(
    (error: unknown) => {
      const lacksTarget = !flags.release && !service.PreviousSpec;
      if (!lacksTarget || !(error instanceof ApiError) || error.status !== 400) throw error;
      throw new CliError(`${describeError(error)}\n${noTargetHint(service)}`);
    },
  );
  if (flags.dryRun) return;
  print(context, name);
  if (flags.detach) return;
  await waitUntilConverged(context, service.ID, flags);
  const { Spec } = await context.api.get<ServiceObject>(`/services/${service.ID}`);
  await waitForServiceRoutes(context, service.ID, { spec: Spec, replaced: service.Spec }, flags);
  await confirmSite({
    done: `service ${Spec.Name} is rolled back`,
    isRepair: true,
    quiet: flags.quiet,
  });
}

/** Prints to stderr, since scripts read the service's name from stdout. Resolves with the warnings. */
async function preview(
  { api, err }: Context,
  { ID, Spec, Version }: ServiceObject,
  query: Readonly<Record<string, string>>,
  { quiet }: RollbackFlags,
): Promise<readonly string[]> {
  const request = { query: { version: Version.Index, ...query }, body: Spec };
  // An older daemon has no plans, and the rollback itself reports any other error.
  const plan = await api.post<ServicePlan>(`/services/${ID}/plan`, request).catch(() => undefined);
  if (!plan) return [];
  const { servicePlanLines } = await import('../../common/stacks/plan-lines.ts');
  if (!quiet) err.write(`${servicePlanLines(plan).join('\n')}\n`);
  for (const warning of plan.Warnings) err.write(`WARNING: ${escapeLine(warning)}\n`);
  return plan.Warnings;
}

function noTargetHint({ Spec, UpdateStatus, Releases }: ServiceObject): string {
  const cause = UpdateStatus?.State?.startsWith('rollback_')
    ? 'Its last update has been rolled back already.'
    : 'It has no update to undo.';
  return Releases?.Accepted?.AcceptedAt
    ? `${cause} To restore the release before the accepted one, run "swarmctl service rollback --release ${Spec.Name}".`
    : `${cause} To run another version, ${wording({ action: 'change', setting: 'image', service: apiSubject(Spec) })}.`;
}
