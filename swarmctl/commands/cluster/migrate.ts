import type { Command } from 'commander';
import { migrate, migrateOptions } from '../../cluster/migrate/options.ts';
import type { Context } from '../../output/context.ts';

export function register(cluster: Command, context: Context): void {
  const { from, others } = migrateOptions();
  const command = cluster
    .command('migrate')
    .description("Move a Docker Swarm's stacks, services, secrets and volumes into this cluster")
    .addOption(from.makeOptionMandatory());
  for (const option of others) command.addOption(option);
  command.action(() => migrate(context, command));
}
