import type { Command } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { waitForDataPath } from '../../cluster/swarm/data-path-wait.ts';
import {
  addSpecOptions,
  changesDataPath,
  requireDataPath,
  type SpecFlags,
  specOf,
  updateSwarm,
  withFiles,
} from '../../cluster/swarm/spec.ts';
import { type Context, print } from '../../output/context.ts';

export function register(swarm: Command, context: Context): void {
  const command = swarm.command('update').description('Update the swarm settings');
  addSpecOptions(command).action(async (flags: SpecFlags) => {
    if (Object.keys(flags).length === 0) throw new CliError(command.helpInformation());
    const read = await withFiles(flags);
    if (changesDataPath(flags)) await requireDataPath(context);
    await updateSwarm(context, (spec) => specOf(read, spec), {});
    if (changesDataPath(flags)) await waitForDataPath(context);
    print(context, 'Swarm updated.');
  });
}
