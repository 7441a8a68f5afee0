import { existsSync } from 'node:fs';
import type { Command } from 'commander';
import { CliError } from '../../base/cli-error.ts';
import { configuredContext, DEFAULT_CONTEXT } from '../../contexts/selection.ts';
import {
  contextPaths,
  noSuchContext,
  removeContext,
  requireContext,
  useContext,
} from '../../contexts/store.ts';
import { type Context, forEachName, print } from '../../output/context.ts';

export function register(group: Command, context: Context): void {
  group
    .command('use')
    .description('Set the current context of swarmctl and docker')
    .argument('<context>')
    .action(async (name: string) => {
      if (name !== DEFAULT_CONTEXT) requireContext(context.env, name);
      await useContext(context, name);
      print(context, name);
      context.err.write(`Current context is now "${name}"\n`);
    });
  group
    .command('rm')
    .alias('remove')
    .description('Remove contexts and their certificates; the clusters keep running')
    .argument('<context...>')
    .option('-f, --force', 'also remove the current context, and ignore a missing one')
    .action((names: string[], { force = false }: { force?: boolean }) =>
      forEachName(context, names, (name) => remove(context, name, force)),
    );
}

async function remove(context: Context, name: string, force: boolean): Promise<void> {
  if (name === DEFAULT_CONTEXT) throw new CliError('the default context cannot be removed');
  // The file is not read, so that a damaged context can be removed.
  if (!force && !existsSync(contextPaths(context.env, name).meta)) throw noSuchContext(name);
  if (configuredContext(context) === name) {
    if (!force)
      throw new CliError(`context "${name}" is in use: use another first, or add --force`);
    await useContext(context, DEFAULT_CONTEXT);
  }
  await removeContext(context.env, name);
  print(context, name);
}
