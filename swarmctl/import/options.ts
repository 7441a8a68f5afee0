import { type Command, InvalidArgumentError, Option } from 'commander';
import { CliError } from '../cli-error.ts';
import type { Context } from '../context.ts';
import { collect } from '../options/parse.ts';
import type { ImportFlags } from './session.ts';

const GROUP = 'Options for importing a Docker Swarm:';

/** Adds the second form of the top-level `import`, which otherwise creates an image. */
export function addSwarmImportOptions(command: Command): void {
  const list = (flags: string, help: string, parse = collect) =>
    new Option(flags, help).argParser(parse).default([]);
  const options = [
    new Option(
      '--from <host>',
      'a manager of the Docker Swarm: ssh://, unix:// or tcp://',
    ).conflicts(['change', 'message']),
    list('--stack <name>', 'import only this stack'),
    list('--service <name>', 'import only this service, which is in no stack'),
    list('--exclude <service>', 'leave this service out'),
    new Option('--dry-run', 'print the plan and change nothing'),
    new Option('-y, --yes', 'do not ask for confirmation'),
    new Option(
      '--stop-source',
      'stop the services that write data at the source, for the final copy',
    ),
    new Option('--no-start', 'copy everything, but create no service yet'),
    list('--node <old=new>', "the node that gets a source node's labels and data", collectPair),
    list('--source-node <name=host>', 'the address of another source node', collectPair),
    new Option('--source-certs <dir>', 'ca.pem, cert.pem and key.pem for a tcp:// source'),
    list('--volume <node/name>', 'copy this source volume, which no task uses'),
    list(
      '--use-existing <name>',
      'use the secret, config, network, volume or host path that the target has',
    ),
    list('--skip-data <service:path>', 'start the service without the data of this mount'),
    new Option('--with-registry-auth', 'send your registry credentials to the nodes'),
  ];
  for (const option of options) command.addOption(option.helpGroup(GROUP));
}

/** Imports a swarm if the command line asks for that, and returns whether it did. */
export async function runSwarmImport(context: Context, command: Command): Promise<boolean> {
  if (command.getOptionValue('from') === undefined) {
    const stray = command.options.find(
      (one) =>
        one.helpGroupHeading === GROUP &&
        command.getOptionValueSource(one.attributeName()) === 'cli',
    );
    if (stray) throw new CliError(`${stray.long} requires --from`);
    return false;
  }
  if (command.args.length > 0)
    throw new CliError('--from takes no file or name: select a stack with --stack NAME');
  if (command.getOptionValueSource('platform') === 'cli')
    throw new CliError('--platform applies only to an image: omit it');
  const { importSwarm } = await import('./run.ts');
  await importSwarm(context, command.opts<ImportFlags>());
  return true;
}

function collectPair(value: string, before?: readonly string[]): string[] {
  if (!/^[^=]+=./.test(value))
    throw new InvalidArgumentError('It needs a value on both sides of "=".');
  return collect(value, before);
}
