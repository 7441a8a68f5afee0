import { stat } from 'node:fs/promises';
import type { Command } from 'commander';
import { CliError } from '../../cli-error.ts';
import type { Context } from '../../context.ts';
import { type BuildContext, packContext, pathInContext, sendBuild } from '../../images/build.ts';
import { environment } from '../../options/environment.ts';
import { collect, toMap } from '../../options/parse.ts';
import { progressTarget } from '../../output/json-progress.ts';

interface BuildFlags {
  readonly addHost: string[];
  readonly buildArg: string[];
  readonly cache: boolean;
  readonly cacheFrom: string[];
  readonly file?: string;
  readonly label: string[];
  readonly network?: string;
  readonly platform?: string;
  readonly pull?: boolean;
  readonly quiet?: boolean;
  readonly tag: string[];
  readonly target?: string;
}

/** `build`: sends the build context to the node, which builds the image. */
export function register(parent: Command, context: Context): void {
  parent
    .command('build')
    .description('Build an image from a Dockerfile')
    .argument('<directory|->', 'build context directory, or - to read a tar archive from stdin')
    .option('-t, --tag <name[:tag]>', 'name and optional tag for the image', collect, [])
    .option(
      '-f, --file <path>',
      'path of the Dockerfile (default: Dockerfile in the build context)',
    )
    .option('--build-arg <name[=value]>', 'set a build argument (ARG)', collect, [])
    .option('--target <stage>', 'build stage to stop at')
    .option('--label <key[=value]>', 'set a label on the image', collect, [])
    .option('--no-cache', 'ignore the build cache')
    .option(
      '--cache-from <image>',
      'use the build cache only if one of these images is present locally',
      collect,
      [],
    )
    .option('--pull', 'check registries for newer base images')
    .option('--platform <os/arch>', 'image platform, e.g. linux/amd64')
    .option('--network <mode>', 'network mode for RUN steps, as for "run --network"')
    .option('--add-host <name:ip>', 'add an /etc/hosts entry for RUN steps', collect, [])
    .option('-q, --quiet', 'print only the image ID')
    .action((directory: string, flags: BuildFlags) => build(context, directory, flags));
}

async function build(context: Context, directory: string, flags: BuildFlags): Promise<void> {
  const query = {
    t: flags.tag,
    buildargs: JSON.stringify(toMap(environment([], flags.buildArg, context))),
    labels: JSON.stringify(toMap(flags.label)),
    target: flags.target,
    cachefrom: flags.cacheFrom.length > 0 ? JSON.stringify(flags.cacheFrom) : undefined,
    nocache: flags.cache ? undefined : 1,
    pull: flags.pull ? 1 : undefined,
    platform: flags.platform,
    networkmode: flags.network,
    extrahosts: flags.addHost,
    q: flags.quiet ? 1 : undefined,
  };
  const source = await buildContext(context, directory, flags.file);
  await sendBuild(context, source, query, progressTarget(context));
}

async function buildContext(
  context: Context,
  directory: string,
  file: string | undefined,
): Promise<BuildContext> {
  if (directory === '-') {
    if (context.input.isTTY)
      throw new CliError('expected a tar archive on stdin, but stdin is a terminal');
    return { dockerfile: file, tar: context.input };
  }
  const isDirectory = await stat(directory).then(
    (stats) => stats.isDirectory(),
    () => false,
  );
  if (!isDirectory) throw new CliError(`cannot build from ${directory}: no such directory`);
  // As in docker, --file is relative to the working directory, not to the build context.
  const dockerfile = file && pathInContext(directory, file);
  if (file && dockerfile === undefined) {
    throw new CliError(`the Dockerfile ${file} must be inside the build context ${directory}`);
  }
  return packContext(directory, { dockerfile });
}
