import { type Command, InvalidArgumentError, Option } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { collect } from '../../options/parse.ts';
import type { Context } from '../../output/context.ts';
import type { MigrateFlags } from './session.ts';

/** The options of `cluster migrate`, and of its former name `import --from`. */
export function migrateOptions(): { from: Option; others: Option[] } {
  const list = (flags: string, help: string, parse = collect) =>
    new Option(flags, help).argParser(parse).default([]);
  const from = new Option(
    '--from <host>',
    'a manager of the Docker Swarm, or the machine of a Compose project: ssh://, unix:// or tcp://',
  );
  const others = [
    list('--stack <name>', 'migrate only this stack'),
    list('--service <name>', 'migrate only this service, which is in no stack'),
    list('--exclude <service>', 'leave this service out'),
    new Option('--dry-run', 'print the plan and change nothing'),
    new Option('-y, --yes', 'do not ask for confirmation'),
    new Option(
      '--stop-source',
      'stop the services that write data at the source, for the final copy',
    ),
    new Option('--no-start', 'create no service yet; without --stop-source, this is a rehearsal'),
    list('--node <old=new>', "the node that gets a source node's labels and data", collectPair),
    list('--source-node <name=host>', 'the address of another source node', collectPair),
    new Option('--source-certs <dir>', 'ca.pem, cert.pem and key.pem for a tcp:// source'),
    list('--volume <node/name>', 'copy this source volume, which no task uses'),
    list(
      '--use-existing <name>',
      'use the secret, config, network, service, volume or host path that the target has',
    ),
    list('--skip-data <service:path>', 'start the service without the data of this mount'),
    new Option('--with-registry-auth', 'send your registry credentials to the nodes'),
  ];
  return { from, others };
}

export async function migrate(context: Context, command: Command): Promise<void> {
  const { migrateSwarm } = await import('./run.ts');
  await migrateSwarm(context, command.opts<MigrateFlags>());
}

/** Keeps `import --from` working, but out of the help. */
export function addHiddenMigrateOptions(command: Command): void {
  const { from, others } = migrateOptions();
  command.addOption(from.conflicts(['change', 'message']).hideHelp());
  for (const option of others) command.addOption(option.hideHelp());
}

/** Whether the command line of `import` asks for a migration. Throws CliError if it mixes both forms. */
export function isMigration(command: Command): boolean {
  const isGiven = (name: string) => command.getOptionValueSource(name) === 'cli';
  if (!isGiven('from')) {
    const stray = migrateOptions().others.find((option) => isGiven(option.attributeName()));
    if (stray)
      throw new CliError(
        `${stray.long} requires --from: use "swarmctl cluster migrate --from HOST"`,
      );
    return false;
  }
  if (command.args.length > 0)
    throw new CliError('--from takes no file or name: select a stack with --stack NAME');
  if (isGiven('platform')) throw new CliError('--platform applies only to an image: omit it');
  return true;
}

function collectPair(value: string, before?: readonly string[]): string[] {
  if (!/^[^=]+=./.test(value))
    throw new InvalidArgumentError('It needs a value on both sides of "=".');
  return collect(value, before);
}
