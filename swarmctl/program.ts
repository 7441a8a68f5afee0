import { type Command, CommanderError } from 'commander';
import { VERSION } from '../common/version.ts';
import { CliError } from './cli-error.ts';
import { ApiClient, DEFAULT_HOST } from './client.ts';
import { CliCommand, usageOf } from './command.ts';
import { addCommands } from './command-table.ts';
import { type Context, describeError } from './context.ts';
import { type Output, TextOutput } from './output/text-output.ts';
import { findTarget } from './target.ts';

/** As the docker CLI: 125 where a flag is wrong. */
const EXIT_BAD_FLAG = 125;
const BAD_FLAG = new Set([
  'commander.unknownOption',
  'commander.invalidArgument',
  'commander.optionMissingArgument',
  'commander.conflictingOption',
]);

const VERSION_FLAGS = ['-v', '--version'];

export type ProgramInit = Omit<Context, 'api' | 'exit' | 'out' | 'err'> & {
  readonly out: Output;
  readonly err: Output;
};

/** Runs one command line and resolves with its exit code. */
export async function runCommandLine(argv: readonly string[], init: ProgramInit): Promise<number> {
  const out = new TextOutput(() => init.out, formatOf(argv));
  const err = new TextOutput(() => init.err);
  try {
    const { target, rest } = await findTarget(argv, { env: init.env, err });
    const node = new ApiClient(target.host, {
      ...target,
      token: init.env['SWARM_USER_TOKEN']?.trim(),
      onWarning: (text) => err.write(`WARNING: ${text}\n`),
    });
    const own = {
      api: target.ofCluster ? await node.ofCluster() : node,
      exit: { code: 0 },
      out,
      err,
    };
    // Not spread: that would ask for the streams that `init` opens on demand.
    const context: Context = Object.setPrototypeOf(own, init);
    const program = await createProgram(context, rest);
    await program.parseAsync(rest, { from: 'user' });
    return context.exit.code;
  } catch (error) {
    if (error instanceof CommanderError) {
      return BAD_FLAG.has(error.code) ? EXIT_BAD_FLAG : error.exitCode;
    }
    err.write(`${describeError(error)}\n`);
    return error instanceof CliError ? error.exitCode : 1;
  }
}

/** The value of `--format`, before the command's options are parsed. */
function formatOf(argv: readonly string[]): string | undefined {
  return argv.find(
    (word, at) => word.startsWith('--format=') || ['--format', '-f'].includes(argv[at - 1] ?? ''),
  );
}

/** With the commands that `words` need, the beginning of a command line; without them, with all. */
export async function createProgram(
  context: Context,
  words: readonly string[] = [],
): Promise<Command> {
  const program = new CliCommand('swarmctl')
    .description('Manage a swarm through the API of one of its nodes.')
    .option(
      '-H, --host <address>',
      `daemon address (default: $SWARM_HOST, $DOCKER_HOST, the current Docker context, or ${DEFAULT_HOST})`,
    )
    .option('--cluster', 'act on the containers, images, volumes and networks of all nodes')
    .option('--tlscacert <file>', 'CA certificate for verifying TCP hosts')
    .option(
      '--tlscert <file>',
      'TLS client certificate for TCP hosts (default: in $SWARM_CERT_PATH)',
    )
    .option('--tlskey <file>', 'TLS client key')
    .version(`swarmctl version ${VERSION}`, VERSION_FLAGS.join(', '), 'print the version')
    .enablePositionalOptions()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => context.out.write(text),
      writeErr: (text) => context.err.write(text),
    });
  if (!VERSION_FLAGS.includes(words[0] ?? '')) await addCommands(program, context, words);
  inherit(program);
  groupHelp(program);
  return program;
}

/** The help lists commands by what they are about; first what this program is for. */
const HELP_GROUPS: Readonly<Record<string, string>> = {
  'Swarm commands:':
    'init join join-token leave ca swarm node stack service job network secret config user whoami top',
  'Container commands:':
    'container run create start stop restart kill rm ps exec attach logs inspect cp port stats ' +
    'pause unpause rename update wait commit diff export volume',
  'Image commands:': 'image images build pull push rmi tag history load save import login logout',
  'System commands:': 'why alert webhook dashboard info version events audit system',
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
