/** The content that the man pages and the reference pages in docs/ share. */
import type { Command } from 'commander';
import { DEFAULT_FILE } from '../swarmd/options/options.ts';

export type Term = readonly [name: string, description: string];

export interface CommandHelp {
  /** With its parents, as in `service create`. */
  readonly name: string;
  readonly aliases: readonly string[];
  readonly usage: string;
  readonly description: string;
  /** Arguments, then options. */
  readonly parameters: readonly Term[];
}

export const ENVIRONMENT: readonly Term[] = [
  ['SWARM_HOST', 'Default for --host.'],
  ['SWARM_CONTEXT', 'Default for --context, if SWARM_HOST is not set.'],
  ['SWARM_SSH_REUSE', 'With 0, every SSH connection logs in again.'],
  ['SWARM_RELEASE', 'Default for --release of the cluster commands.'],
  ['SWARM_CERT_PATH', 'Directory with ca.pem, cert.pem and key.pem, for tcp hosts.'],
  [
    'SWARM_USER_TOKEN',
    "A user's token, sent instead of a client certificate. Only ca.pem is needed.",
  ],
  [
    'DOCKER_HOST, DOCKER_TLS, DOCKER_TLS_VERIFY, DOCKER_CERT_PATH',
    'Used as by docker, if the variables above are not set.',
  ],
  ['DOCKER_CONTEXT', 'Docker context to use if no host is set. Default: the current context.'],
  ['DOCKER_CONFIG', 'Directory with registry logins and contexts. Default: ~/.docker.'],
  ['DOCKER_DEFAULT_PLATFORM', 'Default for --platform of run, create, pull, build and import.'],
];

export const SIGNALS: readonly Term[] = [
  ['SIGHUP', 'Reloads the configuration file.'],
  [
    'SIGTERM, SIGINT',
    'Stops the daemon. Containers and networks keep running, unless systemd is shutting the host down.',
  ],
  [
    'SIGPWR',
    'For a host shutdown: stops all containers, then the daemon. "swarmd shutdown" sends it and waits.',
  ],
];

export const CONFIG_FILE_RULES =
  `${DEFAULT_FILE} sets the options of swarmd by their long names, in YAML. A command-line flag ` +
  'overrides the same key, and replaces a whole list. An invalid file is rejected with its line ' +
  'and column: at startup the daemon exits, and on a reload it keeps its running configuration.';

export function optionsOf(command: Command): Term[] {
  const help = command.createHelp();
  return help
    .visibleOptions(command)
    .filter(({ long }) => long !== '--help')
    .map((option) => [help.optionTerm(option), help.optionDescription(option)]);
}

/** The visible commands below `parent` that have no subcommands, in the order of `--help`. */
export function leafCommands(parent: Command, prefix = ''): CommandHelp[] {
  const help = parent.createHelp();
  const commands = help.visibleCommands(parent).filter((command) => command.name() !== 'help');
  return commands.flatMap((command) => {
    const name = `${prefix}${command.name()}`;
    if (command.commands.length > 0) return leafCommands(command, `${name} `);
    const operands = help
      .visibleArguments(command)
      .map((argument): Term => [help.argumentTerm(argument), help.argumentDescription(argument)]);
    return {
      name,
      aliases: command.aliases().map((alias) => `${prefix}${alias}`),
      usage: command.usage(),
      description: command.description(),
      parameters: [...operands, ...optionsOf(command)],
    };
  });
}
