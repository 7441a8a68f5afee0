import type { Command } from 'commander';
import { containerPath } from '../../container/paths.ts';
import { type Context, print } from '../../output/context.ts';
import { renderTable } from '../../output/table.ts';

export function register(parent: Command, context: Context): void {
  parent
    .command('top')
    .description('List the processes of a container')
    .argument('<container>')
    .argument('[ps-options...]', 'options passed to ps(1)')
    .passThroughOptions()
    .action((name: string, options: string[]) => printProcesses(context, name, options));
}

export async function printProcesses(
  context: Context,
  name: string,
  options: readonly string[],
): Promise<void> {
  const { Titles, Processes } = await context.api.get<{
    Titles: string[];
    Processes: string[][] | null;
  }>(containerPath(name, 'top'), { ps_args: options.join(' ') || undefined });
  print(context, renderTable(Titles, Processes ?? []));
}
