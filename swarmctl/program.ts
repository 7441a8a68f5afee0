import { type Command, CommanderError } from 'commander';
import { CliError } from './base/cli-error.ts';
import { commandPath } from './base/command-path.ts';
import { usageOf } from './cli/command.ts';
import { clusterName, isDestructive } from './cli/destructive.ts';
import { createRootCommand, type GlobalOptions, parseGlobalOptions } from './cli/global-options.ts';
import { ApiClient } from './client/client.ts';
import { addCommands } from './command-table.ts';
import type { Failover } from './contexts/failover/failover.ts';
import { findTarget, type Target } from './contexts/resolve-target.ts';
import { ignoreFlag } from './options/docker-flags.ts';
import { applyImageEnvironment } from './options/image-environment.ts';
import { type Caller, type Context, describeError } from './output/context.ts';
import { printStackTraces } from './output/stack-traces.ts';
import { type Output, TextOutput } from './output/text-output.ts';

/** As the docker CLI: 125 where a flag is wrong. */
const EXIT_BAD_FLAG = 125;
const BAD_FLAG = new Set([
  'commander.unknownOption',
  'commander.invalidArgument',
  'commander.optionMissingArgument',
  'commander.conflictingOption',
]);

/** These work with a broken current context, which they may be about to replace. */
const NEEDS_NO_TARGET = /^(context|cluster|options|help|-h|--help)$/;

const UNKNOWN_NAME = /not found|no such/i;
/** In a project's directory, these take a service's name in the Compose file. */
const TAKES_SHORT_NAMES = /^(why|job (?!ls).*|service (logs|ps|stats|promote))$/;
/** The tables that show one node, and the commands that show all. */
const ALL_NODES: Readonly<Record<string, string>> = {
  'volume ls': 'volume ls --cluster',
  'image ls': 'image ls --cluster',
  images: 'images --cluster',
  'container ls': '--cluster ps',
  ps: '--cluster ps',
  'system df': '--cluster system df',
};

export type ProgramInit = Omit<Context, 'api' | 'exit' | 'out' | 'err'> & {
  readonly out: Output;
  readonly err: Output;
};

/** Runs one command line and resolves with its exit code. */
export async function runCommandLine(argv: readonly string[], init: ProgramInit): Promise<number> {
  const out = new TextOutput(() => init.out);
  const err = new TextOutput(() => init.err);
  let stopTraces: (() => void) | undefined;
  try {
    const { options, rest } = parseGlobalOptions(argv, { out, err });
    if (isDebug(options)) stopTraces = printStackTraces(err);
    const env = options.config ? { ...init.env, DOCKER_CONFIG: options.config } : init.env;
    const target = await findTarget(options, { env, err }).catch((failure: Error) => {
      if (!NEEDS_NO_TARGET.test(rest[0] ?? 'help')) throw failure;
      return { host: '', failure };
    });
    const { api, failover } = await createClient(target, options, { env, err });
    const own = {
      api,
      targetFlags: options,
      exit: { code: 0 },
      env,
      out,
      err,
    };
    // Not spread: that would ask for the streams that `init` opens on demand.
    const context: Context = Object.setPrototypeOf(own, init);
    const program = await createProgram(context, rest);
    program.hook('preAction', (_program, command) => {
      failover?.select(command);
      const name = clusterName(target);
      if (name && isDestructive(command) && !isQuiet(options)) err.write(`Cluster: ${name}\n`);
    });
    program.hook('preAction', async (_program, command) => {
      if (TAKES_SHORT_NAMES.test(commandPath(command)) && command.args.length > 0)
        await (await import('./stack/name-hints.ts')).expandShortNames(context, command);
    });
    program.hook('postAction', async (_program, command) => {
      const other = ALL_NODES[commandPath(command)];
      const { cluster, format, node, quiet } = command.opts();
      if (!other || !clusterName(target) || cluster || node || format || quiet || isQuiet(options))
        return;
      // The table is out: a failure here must not fail the command.
      await (await import('./output/one-node.ts')).noteOneNode(context, other).catch(() => {});
    });
    await program.parseAsync(rest, { from: 'user' }).catch((error: unknown) => {
      context.exit.code = reportFailure(err, error);
      context.exit.lastError = error;
    });
    const failure = String(context.exit.lastError);
    if (UNKNOWN_NAME.test(failure))
      await (await import('./stack/name-hints.ts')).suggestFullName(context, failure);
    return context.exit.code;
  } catch (error) {
    return reportFailure(err, error);
  } finally {
    stopTraces?.();
  }
}

/** Returns the exit code. */
function reportFailure(err: TextOutput, error: unknown): number {
  if (error instanceof CommanderError) {
    return BAD_FLAG.has(error.code) ? EXIT_BAD_FLAG : error.exitCode;
  }
  err.write(`${describeError(error)}\n`);
  return error instanceof CliError ? error.exitCode : 1;
}

function isDebug({ debug, logLevel }: GlobalOptions): boolean {
  return debug === true || logLevel === 'debug';
}

function isQuiet({ debug, logLevel }: GlobalOptions): boolean {
  return !debug && (logLevel === 'error' || logLevel === 'fatal');
}

async function createClient(
  target: Target,
  options: GlobalOptions,
  caller: Caller,
): Promise<{ api: ApiClient; failover: Failover | undefined }> {
  const log = (prefix: string) => (text: string) => caller.err.write(`${prefix}: ${text}\n`);
  const settings = {
    ...target,
    token: caller.env['SWARM_USER_TOKEN']?.trim(),
    ...(isQuiet(options) ? {} : { onWarning: log('WARNING') }),
    ...(isDebug(options) ? { onRequest: log('DEBUG') } : {}),
  };
  const failover = target.createFailover?.(settings);
  const node = new ApiClient(target.host, { ...settings, router: failover });
  return { api: options.cluster ? await node.ofCluster(false) : node, failover };
}

/** With the commands that `words` need, the beginning of a command line; without them, with all. */
export async function createProgram(
  context: Context,
  words: readonly string[] = [],
): Promise<Command> {
  const program = createRootCommand(context).hook('preAction', (_program, command) => {
    context.out.allowStylesOf(command.getOptionValue('format') ?? '');
    applyImageEnvironment(command, context);
  });
  await addCommands(program, context, words);
  const stack = program.commands.find((command) => command.name() === 'stack');
  for (const command of stack ? [stack, ...stack.commands] : []) {
    ignoreFlag(command, '--orchestrator <name>', 'stacks always run on the swarm');
  }
  inherit(program);
  return program;
}

/** Sub-commands made with `command()` take over settings at their creation; aliases of them do not. */
function inherit(command: Command): void {
  command.showHelpAfterError(usageOf(command));
  for (const child of command.commands) {
    child.copyInheritedSettings(command);
    inherit(child);
  }
}
