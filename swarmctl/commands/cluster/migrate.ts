import type { Command } from 'commander';
import { Option } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { migrate, migrateOptions } from '../../cluster/migrate/options.ts';
import { addComposeOptions, type ComposeOptions } from '../../compose/cli.ts';
import type { Context } from '../../output/context.ts';
import { namesProject } from '../../stack/project.ts';

export function register(cluster: Command, context: Context): void {
  const { from, others } = migrateOptions();
  const command = cluster
    .command('migrate')
    .description('Move a Docker Swarm or a Compose project into this cluster, with its data')
    .addOption(from.makeOptionMandatory());
  for (const option of others) command.addOption(option);
  command
    .addOption(
      new Option('--back', 'return to the source, with the data that was written here').conflicts([
        'stopSource',
        'start',
      ]),
    )
    .addOption(
      new Option('--compose', 'migrate the Compose project of this directory').conflicts([
        'stack',
        'service',
        'sourceNode',
      ]),
    );
  addComposeOptions(command).action((flags: ComposeOptions & { readonly compose?: boolean }) => {
    if (!flags.compose && (namesProject(flags) || flags.profile?.length || flags.envFile?.length))
      throw new CliError(
        "a Docker Swarm's stacks need no Compose file: omit its options, or add --compose",
      );
    return migrate(context, command);
  });
}
