/** Finds the stack that a command means when it names none. */
import { type Command, Option } from 'commander';
import type { StackObject } from '../../common/api/stacks/stack.ts';
import { CliError } from '../base/cli-error.ts';
import { isNotFound } from '../client/client.ts';
import { type ComposeOptions, composeProjectName } from '../compose/index.ts';
import { collect } from '../options/parse.ts';
import type { Context } from '../output/context.ts';
import { findStack, stackPath } from './api.ts';

export type ProjectFlags = ComposeOptions;

export const STACK_ARGUMENT = ['[stack]', "default: the project's"] as const;
export const SERVICES_ARGUMENT = [
  '[service...]',
  'names as in the Compose file (default: all)',
] as const;

/** Call it after the command's own options, which keep their letters: `logs -f` follows. */
export function addProjectOptions(command: Command): Command {
  const free = (letter: string) =>
    command.options.some(({ short }) => short === letter) ? '' : `${letter}, `;
  return command
    .option(`${free('-f')}--file <path>`, 'Compose file of the project', collect, [])
    .option('--env-file <path>', 'file of variables to use instead of .env', collect, [])
    .option('--project-directory <path>', 'directory of the project')
    .option(`${free('-p')}--project-name <name>`, "name of the stack (default: the project's)");
}

/** Compose takes these options before its command, as in `stack -f prod.yaml logs -f`. */
export function addLeadingProjectOptions(stack: Command): void {
  addProjectOptions(stack)
    .addOption(new Option('--profile <name>', 'profile to enable').argParser(collect).default([]))
    .hook('preSubcommand', (_stack, command) => {
      for (const option of stack.options) {
        const key = option.attributeName();
        if (stack.getOptionValueSource(key) !== 'cli') continue;
        if (!command.options.some(({ long }) => long === '--project-name'))
          command.error(`error: ${option.long} does not apply to stack ${command.name()}`);
        command.setOptionValueWithSource(key, stack.getOptionValue(key), 'cli');
      }
    });
}

export function namesProject({ projectName, projectDirectory, file }: ProjectFlags): boolean {
  return projectName !== undefined || projectDirectory !== undefined || Boolean(file?.length);
}

/** Undefined outside a project. */
export async function findProjectName(
  context: Context,
  flags: ProjectFlags,
): Promise<string | undefined> {
  // `-p "$UNSET"` must not select the stack of the current directory.
  if (flags.projectName === '') throw new CliError('the stack name is empty');
  return flags.projectName ?? composeProjectName(context, flags);
}

/** Whether the Compose file describes the stack. With `-p` alone, it may be another project's. */
export async function hasProjectFile(context: Context, flags: ProjectFlags): Promise<boolean> {
  const { projectName: given, ...others } = flags;
  const name = await composeProjectName(context, others);
  return name !== undefined && (namesProject(others) || name === (given ?? name));
}

export async function projectName(context: Context, flags: ProjectFlags): Promise<string> {
  const name = await findProjectName(context, flags);
  if (name !== undefined) return name;
  throw new CliError(
    'no compose.yaml in this directory or its parents: name the stack with --project-name, or its file with --file',
  );
}

export async function projectStack(context: Context, flags: ProjectFlags): Promise<StackObject> {
  const name = await projectName(context, flags);
  const stack = await findStack(context, name);
  if (stack) return stack;
  throw new CliError(`stack ${name} is not deployed: run "swarmctl stack deploy"`);
}

/** The deployed stack of the project, for a command that also works without one. */
export async function findProjectStack(
  context: Context,
  flags: ProjectFlags,
): Promise<StackObject | undefined> {
  if (namesProject(flags)) return projectStack(context, flags);
  const name = await findProjectName(context, flags).catch(() => undefined);
  return name === undefined ? undefined : findStack(context, name);
}

/**
 * Splits `[STACK] [WORD...]`. The first word is the stack if one has that name and no option names
 * the project. Otherwise all words refer to the project's stack.
 */
export async function splitStack(
  context: Context,
  words: readonly string[],
  flags: ProjectFlags,
): Promise<{ readonly stack: StackObject; readonly rest: readonly string[] }> {
  const [first, ...rest] = words;
  if (first === undefined || namesProject(flags))
    return { stack: await projectStack(context, flags), rest: words };
  try {
    return { stack: await context.api.get<StackObject>(stackPath(first)), rest };
  } catch (error) {
    const stack = isNotFound(error) && (await findProjectStack(context, flags));
    if (!stack) throw error;
    return { stack, rest: words };
  }
}
