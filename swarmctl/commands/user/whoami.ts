import type { Command } from 'commander';
import type { Caller } from '../../../common/api/access/roles.ts';
import { type Context, print } from '../../output/context.ts';
import { compile, render } from '../../output/list.ts';

export function register(program: Command, context: Context): void {
  program
    .command('whoami')
    .description('Show the name, role, grants and stacks with which the daemon sees this client')
    .option('-f, --format <template>', 'output format: a Go template or "json"')
    .action(async ({ format }: { format?: string }) => {
      const caller = await context.api.get<Caller>('/whoami');
      if (format === 'json') print(context, JSON.stringify(caller));
      else print(context, format ? render(compile(format), caller) : describe(caller));
    });
}

function describe({ Name, Role, Grants, Stacks, Via }: Caller): string {
  const stacks = Stacks?.join(', ') ?? 'all';
  const grants = Grants ? `Grants:  ${Grants.join(', ')}\n` : '';
  return `Name:    ${Name}\nRole:    ${Role}\n${grants}Stacks:  ${stacks}\nVia:     ${Via}`;
}
