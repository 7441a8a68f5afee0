import type { Command } from 'commander';
import type { NodePruned } from '../../common/api/data/storage.ts';
import { humanSize } from '../../common/formats/units.ts';
import { filtersQuery } from '../client/client.ts';
import { type Context, print } from '../output/context.ts';
import { collect } from './parse.ts';
import { askYesNo } from './prompt.ts';

export interface PruneFlags {
  readonly all?: boolean;
  readonly filter: readonly string[];
  readonly force?: boolean;
}

export interface PruneInit<T> {
  readonly path: string;
  readonly description: string;
  /** Help text of --all; the option exists only if this is set. */
  readonly all?: string;
  readonly warning: (flags: PruneFlags) => string;
  /** Filters implied by the flags. */
  readonly filters?: (flags: PruneFlags) => string[];
  /** Formats the response as output lines. */
  readonly report: (answer: T) => readonly string[];
}

/** Adds `prune` with its flags, and without an action. */
export function pruneCommand(
  parent: Command,
  init: Pick<PruneInit<unknown>, 'description' | 'all'>,
): Command {
  const command = parent
    .command('prune')
    .description(init.description)
    .option('--filter <key=value>', 'filter by label=… or until=…', collect, [])
    .option('-f, --force', 'do not prompt for confirmation');
  return init.all ? command.option('-a, --all', init.all) : command;
}

export async function confirmPrune(
  context: Context,
  flags: PruneFlags,
  warning: string,
): Promise<boolean> {
  if (flags.force) return true;
  context.out.write(`WARNING! ${warning}\n`);
  return askYesNo(context, 'Are you sure you want to continue?');
}

/** `prune`: prints a warning and asks for confirmation first. */
export function addPrune<T>(parent: Command, context: Context, init: PruneInit<T>): Command {
  return pruneCommand(parent, init).action(async (flags: PruneFlags) => {
    if (!(await confirmPrune(context, flags, init.warning(flags)))) return;
    const filters = [...(init.filters?.(flags) ?? []), ...flags.filter];
    const answer = await context.api.post<T & { Nodes?: readonly NodePruned[] }>(init.path, {
      query: filtersQuery(filters),
    });
    for (const line of init.report(answer)) print(context, line);
    for (const { Error: reason, Name } of answer.Nodes ?? [])
      if (reason) context.err.write(`WARNING: node ${Name} was not pruned: ${reason}\n`);
  });
}

export function reclaimed(bytes: number): string {
  return `Total reclaimed space: ${humanSize(bytes)}`;
}

export function titled(title: string, lines: readonly string[]): string[] {
  return lines.length === 0 ? [] : [title, ...lines, ''];
}
