import type { Command } from 'commander';
import { stringifyJson } from '../../../common/formats/json/exact.ts';
import { type Context, print } from '../../output/context.ts';
import { compile, render } from '../../output/list.ts';
import { printInfo, type SystemInfo } from '../../output/objects/system-info.ts';

export function register(parent: Command, context: Context): void {
  parent
    .command('info')
    .description('Show information about this node and its swarm')
    .option('-f, --format <template>', 'output format: a Go template or "json"')
    .action(async ({ format }: { format?: string }) => {
      const info = await context.api.get<SystemInfo>('/info');
      if (!format) printInfo(context, info);
      else if (format === 'json') print(context, stringifyJson(info));
      else print(context, render(compile(format), info));
    });
}
