import { type Command, Option } from 'commander';
import type { StackDeployRequest, StackPlan, StackSpec } from '../../../common/api/stacks/stack.ts';
import { RELEASES_FEATURE_LEVEL } from '../../../common/api/workloads/releases.ts';
import { CliError } from '../../base/cli-error.ts';
import { addComposeOptions, type ComposeOptions, loadComposeProject } from '../../compose/index.ts';
import { BUILDERS } from '../../images/local-builder.ts';
import { collect } from '../../options/parse.ts';
import { confirm } from '../../options/prompt.ts';
import type { Context } from '../../output/context.ts';
import { hasRoutes } from '../../output/objects/routes.ts';
import { escapeLine } from '../../output/text-output.ts';
import { requireRouteSupport, TAKE_ROUTES } from '../../service/routes.ts';
import { requirePolicySupport } from '../../service/spec/policy-flags.ts';
import { requireSpecSupport, requireSupport } from '../../service/support.ts';
import { findStack, stackServices } from '../../stack/api.ts';
import { ImageLease } from '../../stack/builds/image-lease.ts';
import {
  type ApplyFlags,
  addApplyOptions,
  applyOptions,
  followPlan,
} from '../../stack/deploy/apply.ts';
import { postDeploy } from '../../stack/deploy/post-deploy.ts';
import {
  type PreparedStack,
  type PrepareOptions,
  prepareStack,
} from '../../stack/deploy/prepare.ts';
import { warnOfSeedConflicts } from '../../stack/deploy/seeding.ts';
import { requireSidecarSupport } from '../../stack/deploy/sidecar-support.ts';
import { checkNewStackName } from '../../stack/name-hints.ts';

interface DeployFlags extends ComposeOptions, ApplyFlags, PrepareOptions {
  readonly force?: boolean;
  /** Not a flag: the services of `service` are deployed without being started. */
  readonly isOnDemand?: boolean;
  readonly prune?: boolean;
  readonly rollbackOnFailure?: boolean;
  readonly skipResponseCheck?: boolean;
  readonly takeRoutes?: boolean;
  readonly yes?: boolean;
}

export function register(stack: Command, context: Context): void {
  const command = stack
    .command('deploy')
    .alias('up')
    .description('Build and deploy a Compose project, and wait until it is healthy')
    .argument('[name]', 'name of the stack (default: the name of the project)');
  addComposeOptions(command);
  addApplyOptions(command)
    .option(
      '-s, --service <name>',
      'deploy only this service and its missing dependencies',
      collect,
      [],
    )
    .option('--prune', 'remove the services and networks that the project no longer has')
    .option('--rollback-on-failure', 'restore the previous revision if the deploy fails')
    .option(...TAKE_ROUTES)
    .option('--skip-response-check', 'accept whatever the routes of this deploy answer')
    .option('--force', 'supersede a deploy that is under way')
    .option('--build', 'rebuild images even if their build contexts are unchanged')
    .option('--no-build', 'build nothing: deploy the "image" of each service')
    .addOption(
      new Option(
        '--builder <tool>',
        'build on this machine with this tool, and upload the images',
      ).choices(BUILDERS),
    )
    .addOption(
      new Option('--progress <mode>', 'the output of builds: plain prints all of it')
        .choices(['auto', 'plain'])
        .default('auto'),
    )
    .addOption(
      new Option('--resolve-image <when>', 'when to ask registries for the digests of images')
        .choices(['always', 'changed', 'never'])
        .default('always'),
    )
    .option('--with-registry-auth', 'send registry credentials to the nodes')
    .option('-y, --yes', 'do not ask before a service loses access to its data')
    .action((name: string | undefined, flags: DeployFlags) => deploy(context, name, flags));
}

/** Deploys a service for `stack run`, with its missing dependencies. */
export function deployOnDemand(
  context: Context,
  key: string,
  flags: ComposeOptions & Pick<DeployFlags, 'quiet' | 'withRegistryAuth'>,
): Promise<void> {
  const own = { service: [key], resolveImage: 'always', isOnDemand: true, detach: false } as const;
  return deploy(context, undefined, { ...flags, ...own });
}

function withOnDemand(spec: StackSpec, keys: readonly string[]): StackSpec {
  const Services = spec.Services.map((one) =>
    keys.includes(one.Key) ? { ...one, OnDemand: true } : one,
  );
  return { ...spec, Services };
}

async function deploy(
  context: Context,
  given: string | undefined,
  flags: DeployFlags,
): Promise<void> {
  if (flags.prune && flags.service.length > 0) {
    throw new CliError('--prune needs the whole project: omit it, or --service');
  }
  if (flags.builder && flags.build === false) {
    throw new CliError('--builder and --no-build conflict: omit one');
  }
  if (flags.skipResponseCheck)
    await requireSupport(context, RELEASES_FEATURE_LEVEL, '--skip-response-check');
  const loaded = await loadComposeProject(context, flags, { name: given, services: flags.service });
  const { name } = loaded.project;
  const [stack, services] = await Promise.all([
    findStack(context, name),
    stackServices(context, name),
  ]);
  if (given && !stack)
    await checkNewStackName(context, given, Object.keys(loaded.project.services), flags);
  const send = async (prepared: PreparedStack, options = applyOptions(flags)) => {
    const specs = prepared.Spec.Services.map(({ Spec }) => Spec);
    if (specs.some(hasRoutes)) await requireRouteSupport(context);
    await requirePolicySupport(context, specs);
    await requireSpecSupport(context, specs);
    await requireSidecarSupport(context, prepared.Spec);
    const body: StackDeployRequest = {
      ...prepared,
      ...options,
      ...(flags.isOnDemand && { Spec: withOnDemand(prepared.Spec, flags.service) }),
      // A deploy that began during our builds must not be overwritten unnoticed.
      ...(flags.force ? { Force: true } : { BaseRevision: stack?.Revision ?? 0 }),
      ...(flags.takeRoutes && { TakeRoutes: true }),
      ...(flags.skipResponseCheck && { SkipResponseCheck: true }),
      ...(flags.prune && { Prune: true }),
      ...(flags.rollbackOnFailure && { RollbackOnFailure: true }),
    };
    return postDeploy(context.api, name, body);
  };
  const deployed = new Map(services.map(({ Spec }) => [Spec.Name, Spec]));
  const lease = new ImageLease(context.api, name);
  try {
    const prepared = await prepareStack(context, loaded, deployed, { ...flags, lease }, (draft) =>
      send(draft, applyOptions({ ...flags, dryRun: true })),
    );
    // Even without changes, a deploy of one service would make a revision.
    if (flags.isOnDemand && (await send(prepared, { DryRun: true })).Changes.length === 0) return;
    const asks = services.length > 0 && mayAsk(context, flags);
    const shown = asks
      ? await confirmReplacedData(context, await send(prepared, { DryRun: true }))
      : [];
    const plan = await send(prepared);
    await lease.release();
    const Warnings = plan.Warnings.filter((warning) => !shown.includes(warning));
    await followPlan(context, name, { ...plan, Warnings }, flags);
    if (!flags.dryRun && !flags.detach) await warnOfSeedConflicts(context, name, prepared.Spec);
  } finally {
    await lease.release();
  }
}

/** A question would be invisible in redirected output, and `stack run` passes its input to the job. */
function mayAsk({ input, isTerminal }: Context, { yes, dryRun, isOnDemand }: DeployFlags): boolean {
  return Boolean(input.isTTY) && isTerminal && !yes && !dryRun && !isOnDemand;
}

/** Resolves with the warnings that it has printed. */
async function confirmReplacedData(
  context: Context,
  { ReplacedData = [] }: StackPlan,
): Promise<string[]> {
  const warnings = ReplacedData.map(({ Message }) => Message);
  for (const warning of warnings) context.err.write(`WARNING: ${escapeLine(warning)}\n`);
  if (warnings.length > 0) await confirm(context, {}, 'Deploy without that data?');
  return warnings;
}
