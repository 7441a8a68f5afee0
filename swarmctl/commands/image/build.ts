import { lstat, rm, stat, writeFile } from 'node:fs/promises';
import { resolve } from 'node:path';
import type { Command } from 'commander';
import type { ImageContext } from '../../../common/docker/build/inputs.ts';
import { CliError } from '../../base/cli-error.ts';
import { type BuildRequest, sendBuild } from '../../images/build.ts';
import {
  addBuildLimitFlags,
  type BuildLimitFlags,
  buildLimitsQuery,
} from '../../images/build-limits.ts';
import { parseAdditionalContext } from '../../images/build-sources.ts';
import { pathInContext } from '../../images/context-files.ts';
import { type ContextSnapshot, takeSnapshot, untilStable } from '../../images/context-snapshot.ts';
import { readSecretFlag } from '../../images/secret-flag.ts';
import { ignoreFlag, refuseContentTrust, refuseFlag } from '../../options/docker-flags.ts';
import { environment } from '../../options/environment.ts';
import { collect, collectCsv, toMap } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import { ProgressPrinter, progressTarget } from '../../output/json-progress.ts';

interface BuildFlags extends BuildLimitFlags {
  readonly addHost: string[];
  readonly buildArg: string[];
  readonly buildContext: string[];
  readonly cache: boolean;
  readonly cacheFrom: string[];
  readonly compress?: boolean;
  readonly file?: string;
  readonly iidfile?: string;
  readonly label: string[];
  readonly network?: string;
  readonly platform?: string;
  readonly pull?: boolean;
  readonly quiet?: boolean;
  readonly secret: string[];
  readonly tag: string[];
  readonly target?: string;
}

/** Where buildx is installed, `docker build` has these flags too. */
const BUILDX_FLAGS = [
  ...'allow annotation attest builder cache-to call metadata-file no-cache-filter ssh'
    .split(' ')
    .map((name) => `--${name} <value>`),
  '-o, --output <value>',
  '--check',
  '--push',
];

/** `build`: sends the build context to the node, which builds the image. */
export function register(parent: Command, context: Context): void {
  const command = parent
    .command('build')
    .description('Build an image from a Dockerfile')
    .argument('<directory|->', 'build context directory, or - to read a tar archive from stdin')
    .option('-t, --tag <name[:tag]>', 'name and optional tag for the image', collect, [])
    .option(
      '-f, --file <path>',
      'path of the Dockerfile (default: Dockerfile in the build context)',
    )
    .option('--build-arg <name[=value]>', 'set a build argument (ARG)', collect, [])
    .option(
      '--secret <spec>',
      'secret for RUN --mount=type=secret: id=ID,src=FILE or id=ID,env=VARIABLE',
      collect,
      [],
    )
    .option(
      '--build-context <name=source>',
      'additional build context: a directory or docker-image://IMAGE',
      collect,
      [],
    )
    .option('--target <stage>', 'build stage to stop at')
    .option('--label <key[=value]>', 'set a label on the image', collect, [])
    .option('--no-cache', 'ignore the build cache')
    .option(
      '--cache-from <image>',
      'use the build cache only if one of these images is present locally',
      collectCsv,
      [],
    )
    .option('--pull', 'check registries for newer base images')
    .option('--platform <os/arch>', 'image platform, e.g. linux/amd64')
    .option('--network <mode>', 'network mode for RUN steps, as for "run --network"')
    .option('--add-host <name:ip>', 'add an /etc/hosts entry for RUN steps', collect, [])
    .option('--compress', 'compress the context directory with gzip for the upload')
    .option('--iidfile <file>', 'write the image ID to a file')
    .option('-q, --quiet', 'print only the image ID')
    .action((directory: string, flags: BuildFlags) => build(context, directory, flags));
  addBuildLimitFlags(command);
  addUnsupportedFlags(command);
}

function addUnsupportedFlags(command: Command): void {
  const removed = 'the containers of build steps are always removed';
  const buildx = 'it requires BuildKit; run "docker buildx build" against this node';
  refuseContentTrust(command);
  refuseFlag(command, '--rm <bool>', removed, ['true']);
  refuseFlag(command, '--force-rm <bool>', removed, ['true', 'false']);
  refuseFlag(command, '--isolation <name>', 'Linux has only the default isolation', ['default']);
  refuseFlag(
    command,
    '--security-opt <option>',
    'build steps take security options only on Windows',
  );
  refuseFlag(command, '--squash', 'layers are not squashed; use a multi-stage build');
  for (const flags of BUILDX_FLAGS) refuseFlag(command, flags, buildx);
  refuseFlag(command, '--provenance <value>', buildx, ['false']);
  refuseFlag(command, '--sbom <value>', buildx, ['false']);
  refuseFlag(command, '--progress <mode>', 'progress is plain text; --quiet hides it', [
    'auto',
    'plain',
  ]);
  ignoreFlag(command, '--load', 'the image is always stored on the node');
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
    ...buildLimitsQuery(flags),
  };
  // A failed build must not leave the ID of an earlier one.
  if (flags.iidfile && (await lstat(flags.iidfile).catch(() => undefined))?.isFile())
    await rm(flags.iidfile);
  const secrets = flags.secret.map((flag) => readSecretFlag(flag, context.env));
  const secretFiles = secrets.flatMap(({ file }) => file ?? []);
  const id = await untilStable(async () => {
    const additional = await additionalContexts(flags.buildContext, secretFiles);
    const main = await mainContext(context, directory, flags.file, secretFiles);
    const request = {
      ...additional,
      key: resolve(directory),
      main,
      secrets,
      query,
      compress: flags.compress,
    };
    const printer = new ProgressPrinter(progressTarget(context));
    return sendBuild(context, request, (message) => printer.print(message));
  });
  if (!flags.iidfile) return;
  if (!id) throw new CliError(`cannot write ${flags.iidfile}: the daemon sent no image ID`);
  await writeFile(flags.iidfile, id);
}

async function mainContext(
  context: Context,
  directory: string,
  file: string | undefined,
  secretFiles: readonly string[],
): Promise<BuildRequest['main']> {
  if (directory === '-') {
    if (context.input.isTTY)
      throw new CliError('expected a tar archive on stdin, but stdin is a terminal');
    return { dockerfile: file, tar: context.input };
  }
  await checkDirectory(directory);
  // As in docker, --file is relative to the working directory, not to the build context.
  const dockerfile = file && pathInContext(directory, file);
  if (file && dockerfile === undefined) {
    throw new CliError(`the Dockerfile ${file} must be inside the build context ${directory}`);
  }
  return takeSnapshot(directory, { dockerfile: dockerfile || undefined, secretFiles });
}

async function additionalContexts(
  flags: readonly string[],
  secretFiles: readonly string[],
): Promise<Pick<BuildRequest, 'directories' | 'images'>> {
  const directories = new Map<string, ContextSnapshot>();
  const images: Record<string, ImageContext> = {};
  for (const [name, value] of Object.entries(toMap(flags))) {
    const context = value ? parseAdditionalContext(name, value) : undefined;
    if (context?.kind === 'image') {
      images[name] = { Image: context.source };
    } else if (context?.kind === 'directory') {
      await checkDirectory(value);
      directories.set(name, await takeSnapshot(value, { dockerfile: false, secretFiles }));
    } else {
      throw new CliError(
        `invalid --build-context ${name}: use NAME=DIRECTORY or NAME=docker-image://IMAGE`,
      );
    }
  }
  return { directories, images };
}

async function checkDirectory(directory: string): Promise<void> {
  const isDirectory = await stat(directory).then(
    (stats) => stats.isDirectory(),
    (error: NodeJS.ErrnoException) => {
      if (error.code === 'ENOENT') return false;
      throw new CliError(`cannot read ${directory}: ${error.message}`);
    },
  );
  if (!isDirectory) throw new CliError(`cannot build from ${directory}: no such directory`);
}
