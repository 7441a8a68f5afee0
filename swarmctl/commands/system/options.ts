import type { Command } from 'commander';
import { optionList } from '../../cli/help/overview.ts';
import { type Context, print } from '../../output/context.ts';

export function register(program: Command, context: Context): void {
  program
    .command('options', { hidden: true })
    .description('List the global options')
    .action(() => {
      const help = program.createHelp();
      const options = optionList(help, help.visibleOptions(program));
      print(context, `Options, before the command:\n${options}`);
    });
}
