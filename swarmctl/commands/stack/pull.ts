import type { Command } from 'commander';
import type { NodeOutcome, StackPullRequest } from '../../../common/api/stacks/commands.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { type PinnedImage, withTag } from '../../../common/docker/images/pin.ts';
import { CliError } from '../../base/cli-error.ts';
import {
  addComposeOptions,
  type ComposeOptions,
  loadComposeProject,
  type Project,
  type Service,
} from '../../compose/index.ts';
import { registryAuth } from '../../images/registry-auth.ts';
import { refuseFlag } from '../../options/docker-flags.ts';
import { type Context, describeError, print } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';
import { imageName, lookUpImage } from '../../service/pin-image.ts';
import { explainOldDaemon, stackPath } from '../../stack/api.ts';
import { builtImageNames } from '../../stack/builds/built-names.ts';
import { SERVICES_ARGUMENT } from '../../stack/project.ts';

interface PullFlags extends ComposeOptions {
  readonly dryRun?: boolean;
  readonly ignorePullFailures?: boolean;
  readonly includeDeps?: boolean;
  readonly quiet?: boolean;
}

const PARALLEL_PULLS = 4;

export function register(stack: Command, context: Context): void {
  const command = addComposeOptions(stack.command('pull'))
    .description("Pull a project's images on the nodes that may run them, for the next deploy")
    .argument(...SERVICES_ARGUMENT)
    .option('--dry-run', 'print the images, and pull nothing')
    .option('--ignore-buildable', 'skip the images that a deploy builds (the default)')
    .option('--ignore-pull-failures', 'exit with 0 even if a pull fails')
    .option('--include-deps', "also pull the images of the services' dependencies")
    .option('-q, --quiet', 'print only warnings and errors')
    .action((keys: string[], flags: PullFlags) => pull(context, keys, flags));
  refuseFlag(command, '--policy <when>', 'a node downloads only the layers that it lacks', [
    'always',
  ]);
}

async function pull(context: Context, keys: readonly string[], flags: PullFlags): Promise<void> {
  const loaded = await loadComposeProject(context, flags, { services: keys });
  const { project } = loaded;
  const built = builtImageNames(loaded);
  const slots = new Semaphore(PARALLEL_PULLS);
  const pullService = async (key: string, service: Service) => {
    const say = (text: string) => flags.quiet || print(context, escapeLine(`${key}: ${text}`));
    const fail = (text: string) => {
      context.err.write(`${escapeLine(`${key}: ${text}`)}\n`);
      if (!flags.ignorePullFailures) context.exit.code = 1;
    };
    const images = [service, ...(service.pre_start ?? [])]
      .flatMap(({ image }) => image || [])
      .filter((image) => !built.has(imageName(image)));
    if (images.length === 0) return say('skipped: a deploy builds its image');
    if (service.pull_policy === 'never') return say('skipped: its pull_policy is never');
    if (flags.dryRun) return say(`would pull ${images.join(', ')}`);
    for (const image of new Set(images)) {
      say(`pulling ${image}`);
      const outcomes = await pullImage(context, project, service, image).catch((error) => {
        fail(describeError(error).replaceAll('\n', ' '));
        return [];
      });
      const nodes = outcomes.filter((one) => !one.Error).map(({ Node }) => Node);
      if (nodes.length > 0) say(`pulled on ${nodes.sort().join(', ')}`);
      for (const one of outcomes) if (one.Error) fail(`not pulled on ${one.Node}: ${one.Error}`);
    }
    return undefined;
  };
  await Promise.all(
    Object.entries(project.services)
      .filter(([key]) => keys.length === 0 || flags.includeDeps || keys.includes(key))
      .map(([key, service]) => slots.run(() => pullService(key, service))),
  );
}

async function pullImage(
  context: Context,
  project: Project,
  service: Service,
  written: string,
): Promise<NodeOutcome[]> {
  const { image, platforms } = await currentDigest(context, written);
  const [OS, Architecture = ''] = service.platform?.split('/') ?? [];
  // A sidecar runs where its service does.
  const placed =
    project.services[/^service:(.+)/.exec(service.network_mode ?? '')?.[1] ?? ''] ?? service;
  const body: StackPullRequest = {
    Image: image,
    Constraints: placed.deploy?.placement?.constraints,
    Platforms: OS ? [{ OS, Architecture }] : platforms,
  };
  const headers = { 'X-Registry-Auth': await registryAuth(written, context) };
  const cluster = await context.api.ofCluster();
  return cluster
    .post<NodeOutcome[]>(stackPath(project.name, 'pull'), { body, headers })
    .catch(explainOldDaemon);
}

/** The reference that a deploy would pin now. */
async function currentDigest(context: Context, image: string): Promise<PinnedImage> {
  if (image.includes('@')) return { image, platforms: undefined };
  const { found, error } = await lookUpImage(context, withTag(image));
  if (found && error === undefined) return found;
  throw new CliError(`cannot pull ${image}: ${error}`);
}
