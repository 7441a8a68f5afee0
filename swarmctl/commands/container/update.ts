import type { Command } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { containerPath } from '../../container/paths.ts';
import {
  addUpdatableFlags,
  type UpdatableFlags,
  updatableResources,
} from '../../container/resources.ts';
import { parseRestart, type RestartPolicy } from '../../options/container-values.ts';
import { type Context, forEachName, print } from '../../output/context.ts';

interface UpdateFlags extends UpdatableFlags {
  restart?: RestartPolicy;
}

export function register(parent: Command, context: Context): void {
  addUpdatableFlags(parent.command('update'))
    .description('Change the resource limits or restart policy of containers')
    .argument('<container...>')
    .option(
      '--restart <policy>',
      'restart policy: no, always, unless-stopped or on-failure[:MAX-RETRIES]',
      parseRestart,
    )
    .action((names: string[], flags: UpdateFlags) => update(context, names, flags));
}

async function update(
  context: Context,
  names: readonly string[],
  flags: UpdateFlags,
): Promise<void> {
  if (Object.keys(flags).length === 0) {
    throw new CliError(
      'nothing to update: provide one or more flags, such as --memory or --restart',
    );
  }
  const warn = (text: string) => context.err.write(`WARNING: ${text}\n`);
  // The API reads 0 as "unchanged", although it means "unlimited" to `run`.
  if (flags.cpus === 0) warn('--cpus 0 keeps the current limit: remove it with --cpu-quota -1');
  if (flags.memory === 0)
    warn('--memory 0 keeps the current limit: raise it, or recreate the container');
  const body = { ...updatableResources(flags), RestartPolicy: flags.restart };
  await forEachName(context, names, async (name) => {
    const path = containerPath(name, 'update');
    const { Warnings } = await context.api.post<{ Warnings?: string[] | null }>(path, { body });
    for (const warning of Warnings ?? []) warn(warning);
    print(context, name);
  });
}
