import { type Command, CommanderError } from 'commander';
import { CliError } from './cli-error.ts';
import { ApiClient } from './client.ts';
import { usageOf } from './command.ts';
import { addCommands } from './command-table.ts';
import { type Caller, type Context, describeError } from './context.ts';
import { clusterName, isDestructive } from './contexts/destructive.ts';
import type { Failover } from './contexts/failover/failover.ts';
import { createRootCommand, type GlobalOptions, parseGlobalOptions } from './global-options.ts';
import { ignoreFlag } from './options/docker-flags.ts';
import { applyImageEnvironment } from './options/image-environment.ts';
import { type Output, TextOutput } from './output/text-output.ts';
import { findTarget, type Target } from './target.ts';

/** As the docker CLI: 125 where a flag is wrong. */
const EXIT_BAD_FLAG = 125;
const BAD_FLAG = new Set([
  'commander.unknownOption',
  'commander.invalidArgument',
  'commander.optionMissingArgument',
  'commander.conflictingOption',
]);

/** These work with a broken current context, which they may be about to replace. */
const NEEDS_NO_TARGET = /^(context|cluster|help|-h|--help)$/;

const UNKNOWN_NAME =
  /service (\S+) not found|no such (?:container|task or service|service, task or node): (\S+)/i;

export type ProgramInit = Omit<Context, 'api' | 'exit' | 'out' | 'err'> & {
  readonly out: Output;
  readonly err: Output;
};

/** Runs one command line and resolves with its exit code. */
export async function runCommandLine(argv: readonly string[], init: ProgramInit): Promise<number> {
  const out = new TextOutput(() => init.out);
  const err = new TextOutput(() => init.err);
  try {
    const { options, rest } = parseGlobalOptions(argv, { out, err });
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
    await program.parseAsync(rest, { from: 'user' }).catch((error: unknown) => {
      context.exit.code = reportFailure(err, error);
      context.exit.lastError = error;
    });
    const [, service, other] = UNKNOWN_NAME.exec(String(context.exit.lastError)) ?? [];
    const word = service ?? other;
    if (word) await (await import('./stack/name-hints.ts')).suggestFullName(context, word);
    return context.exit.code;
  } catch (error) {
    return reportFailure(err, error);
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
    ...(options.debug || options.logLevel === 'debug' ? { onRequest: log('DEBUG') } : {}),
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
  groupHelp(program);
  return program;
}

/** The help lists commands by what they are about; first what this program is for. */
const HELP_GROUPS: Readonly<Record<string, string>> = {
  'Swarm commands:':
    'cluster init join join-token leave ca swarm node stack service job port-forward route cert network secret config backup user owner whoami top',
  'Container commands:':
    'container run create start stop restart kill rm ps exec attach logs inspect cp port stats ' +
    'pause unpause rename update wait commit diff export volume',
  'Image commands:':
    'image images build builder pull push rmi tag history load save import login logout',
  'System commands:': 'context why alert webhook dashboard info version events audit system',
};

function groupHelp(program: Command): void {
  for (const [title, names] of Object.entries(HELP_GROUPS)) {
    for (const name of names.split(' ')) {
      program.commands.find((command) => command.name() === name)?.helpGroup(title);
    }
  }
}

/** Sub-commands made with `command()` take over settings at their creation; aliases of them do not. */
function inherit(command: Command): void {
  command.showHelpAfterError(usageOf(command));
  for (const child of command.commands) {
    child.copyInheritedSettings(command);
    inherit(child);
  }
}
