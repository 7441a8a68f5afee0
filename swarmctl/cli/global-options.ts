import { type Command, InvalidArgumentError } from 'commander';
import { VERSION } from '../../common/base/version.ts';
import type { TlsFlags } from '../../common/net/tls-files.ts';
import { DEFAULT_HOST } from '../client/client.ts';
import type { Context, TargetFlags } from '../output/context.ts';
import { CliCommand, usageOf } from './command.ts';

/** The options that stand before the command. */
export interface GlobalOptions extends TlsFlags, TargetFlags {
  readonly cluster?: boolean;
  readonly config?: string;
  readonly debug?: boolean;
  readonly logLevel?: string;
  readonly tls?: boolean;
  readonly tlsverify?: boolean;
}

type Streams = Pick<Context, 'out' | 'err'>;

const LOG_LEVELS = ['debug', 'info', 'warn', 'error', 'fatal'];
const LEVEL_ALIASES = new Map([
  ['', 'info'],
  ['trace', 'debug'],
  ['warning', 'warn'],
  ['panic', 'fatal'],
]);

/** `swarmctl` without its commands. */
export function createRootCommand(streams: Streams): Command {
  const root = new CliCommand('swarmctl')
    .description('Manage a swarm through the API of one of its nodes.')
    .usage('[options] [command]')
    .option(
      '-H, --host <address>',
      `daemon address (default: $SWARM_HOST, $DOCKER_HOST, the current Docker context, or ${DEFAULT_HOST})`,
      collectHost,
    )
    .option(
      '-c, --context <name>',
      'context to use; overrides the environment and "context use"',
      parseContext,
    )
    .option('--cluster', 'act on the containers, images, volumes and networks of all nodes')
    .option(
      '--config <directory>',
      'directory with logins, contexts and certificates (default: $DOCKER_CONFIG or ~/.docker)',
    )
    .option('-D, --debug', 'log API requests and the stacks of unexpected errors to stderr')
    .option(
      '-l, --log-level <level>',
      "debug is like --debug; error and fatal hide the API's Warning headers (default: info)",
      parseLogLevel,
    )
    .option('--tls', "like --tlsverify, but trust the system's CAs if there is no ca.pem")
    .option('--tlsverify', 'use TLS, by default with the files in $DOCKER_CERT_PATH or --config')
    .option('--tlscacert <file>', 'CA certificate for verifying TCP hosts', unquote)
    .option(
      '--tlscert <file>',
      'TLS client certificate for TCP hosts (default: in $SWARM_CERT_PATH)',
      unquote,
    )
    .option('--tlskey <file>', 'TLS client key', unquote)
    .version(`swarmctl version ${VERSION}`, '-v, --version', 'print the version')
    .enablePositionalOptions()
    .passThroughOptions()
    .exitOverride()
    .configureOutput({
      writeOut: (text) => streams.out.write(text),
      writeErr: (text) => streams.err.write(text),
    });
  return root.showHelpAfterError(usageOf(root));
}

/**
 * Splits off the global options, which are needed before any command is loaded. `rest` starts with the
 * command, or is a request for help or an unknown flag. Throws CommanderError.
 */
export function parseGlobalOptions(
  argv: readonly string[],
  streams: Streams,
): { options: GlobalOptions; rest: readonly string[] } {
  const root = createRootCommand(streams);
  const { operands, unknown } = root.parseOptions([...argv]);
  // After `--`, a word such as -H must not become a flag again.
  const terminator = operands[0]?.startsWith('-') ? ['--'] : [];
  return { options: root.opts(), rest: [...terminator, ...operands, ...unknown] };
}

/** `-H "$UNSET"` must not fall back to the local node. */
function collectHost(value: string, before: readonly string[] = []): string[] {
  if (value.trim()) return [...before, value.trim()];
  throw new InvalidArgumentError('Give an address, or omit the option to use the default host.');
}

/** `--context "$UNSET"` must not fall back to the current context. */
function parseContext(value: string): string {
  if (value.trim()) return value.trim();
  throw new InvalidArgumentError('Give a name, or omit the option to use the current context.');
}

function parseLogLevel(value: string): string {
  const level = LEVEL_ALIASES.get(value.toLowerCase()) ?? value.toLowerCase();
  if (LOG_LEVELS.includes(level)) return level;
  throw new InvalidArgumentError(`Use one of ${LOG_LEVELS.join(', ')}.`);
}

/** Docker strips quotes from these paths, which remain after a command substitution. */
function unquote(path: string): string {
  return path.replace(/^(["'])(.*)\1$/s, '$2');
}
