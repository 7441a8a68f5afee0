/** The command line's side of the loader: its options, and the real file system. */
import { statSync } from 'node:fs';
import type { Command } from 'commander';
import { decodeText, readTextFile } from '../../common/formats/text-file.ts';
import { COMPOSE_LIMITS } from '../../common/limits/compose.ts';
import { checkLimit } from '../../common/limits/limit.ts';
import { collect, splitCsv } from '../options/parse.ts';
import type { Context } from '../output/context.ts';
import { isOutsideProject } from './load/default-files.ts';
import type { LoadOptions } from './load/load-project.ts';
import type { Host } from './load/session.ts';
import type { LoadedProject } from './project.ts';

export interface ComposeOptions {
  readonly file?: string[];
  readonly envFile?: string[];
  readonly profile?: string[];
  readonly projectDirectory?: string;
  readonly projectName?: string;
}

export function addComposeOptions(command: Command): Command {
  return command
    .option('-f, --file <path>', 'Compose file, or "-" for standard input', collect, [])
    .option('-c, --compose-file <paths>', 'the same as --file, separated by commas')
    .option('--env-file <path>', 'file of variables to use instead of .env', collect, [])
    .option('--profile <name>', 'profile to enable, or "*" for all', collect, [])
    .option('--project-directory <path>', "base of relative paths (default: the first file's)")
    .option('-p, --project-name <name>', "project name (default: the file's, or its directory's)")
    .on('option:compose-file', (paths: string) => {
      // One list keeps the order in which -f and -c were given.
      command.setOptionValue('file', [...command.getOptionValue('file'), ...splitCsv(paths)]);
    });
}

/** Loads the project that the options name. `overrides.name` is a stack's name. The caller prints the warnings. */
export async function loadComposeProject(
  context: Pick<Context, 'env' | 'input'>,
  flags: ComposeOptions,
  overrides: LoadOptions = {},
): Promise<LoadedProject> {
  // Imported here, so that help and the commands without a file do not load the YAML parser.
  const { loadProject } = await import('./load/load-project.ts');
  return loadProject(...(await loaderInput(context, flags, overrides)));
}

/** The name that a deploy would give the stack. Undefined outside a project. */
export async function composeProjectName(
  context: Pick<Context, 'env' | 'input'>,
  flags: ComposeOptions,
): Promise<string | undefined> {
  const [options, host] = await loaderInput(context, flags, {});
  const namesPath = flags.file?.length || flags.envFile?.length || flags.projectDirectory;
  if (!namesPath && isOutsideProject(host)) return undefined;
  const { loadProjectName } = await import('./load/load-project.ts');
  return loadProjectName(options, host);
}

export async function composeExternalVolumes(
  context: Pick<Context, 'env' | 'input'>,
  flags: ComposeOptions,
  stack: string,
): Promise<string[]> {
  const { loadExternalVolumes } = await import('./load/load-project.ts');
  return loadExternalVolumes(...(await loaderInput(context, flags, { name: stack })));
}

/** A command may load its project twice, and stdin can be read once. */
const inputs = new WeakMap<Context['input'], Buffer>();

async function loaderInput(
  context: Pick<Context, 'env' | 'input'>,
  flags: ComposeOptions,
  overrides: LoadOptions,
): Promise<[LoadOptions, Host]> {
  const options = {
    files: flags.file,
    envFiles: flags.envFile,
    profiles: flags.profile,
    directory: flags.projectDirectory,
    ...overrides,
    name: flags.projectName,
    stackName: overrides.name,
  };
  const usesStdin = options.files?.includes('-') || context.env.COMPOSE_FILE === '-';
  const stdin = usesStdin
    ? (inputs.get(context.input) ?? (await readInput(context.input)))
    : undefined;
  if (stdin) inputs.set(context.input, stdin);
  return [options, systemHost(process.cwd(), context.env, stdin)];
}

export function systemHost(cwd: string, env: Host['env'], stdin: Buffer = Buffer.alloc(0)): Host {
  return {
    cwd,
    env,
    isFile: (path) => {
      try {
        return statSync(path, { throwIfNoEntry: false })?.isDirectory() === false;
      } catch {
        return false;
      }
    },
    readText: (path, format) =>
      path === '-' ? decodeText(stdin, format) : readTextFile(path, COMPOSE_LIMITS.file, format),
  };
}

async function readInput(input: Context['input']): Promise<Buffer> {
  const chunks: Buffer[] = [];
  let size = 0;
  for await (const chunk of input) {
    size += chunk.length;
    checkLimit(COMPOSE_LIMITS.file, 'standard input', size);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks);
}
