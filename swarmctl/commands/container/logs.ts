import type { Command } from 'commander';
import { copyOutput } from '../../container/copy-output.ts';
import { inspectContainer } from '../../container/inspect.ts';
import { containerPath } from '../../container/paths.ts';
import { SINCE, toTimestamp, UNTIL } from '../../options/time-range.ts';
import type { Context } from '../../output/context.ts';

interface LogsFlags {
  details?: boolean;
  follow?: boolean;
  since?: string;
  tail: string;
  timestamps?: boolean;
  until?: string;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('logs')
    .description('Print the logs of a container')
    .argument('<container>')
    .option('--details', 'include log driver attributes')
    .option('-f, --follow', 'keep streaming new log output')
    .option(...SINCE)
    .option('-n, --tail <lines>', 'number of most recent lines to print', 'all')
    .option('-t, --timestamps', 'prefix each line with its timestamp')
    .option(...UNTIL)
    .action((name: string, flags: LogsFlags) => logs(context, name, flags));
}

async function logs(context: Context, name: string, flags: LogsFlags): Promise<void> {
  const { Id, Config } = await inspectContainer(context, name);
  const now = Date.now();
  const output = await context.api.stream('GET', containerPath(Id, 'logs'), {
    query: {
      stdout: 1,
      stderr: 1,
      follow: flags.follow ? 1 : undefined,
      timestamps: flags.timestamps ? 1 : undefined,
      details: flags.details ? 1 : undefined,
      tail: flags.tail,
      since: toTimestamp(flags.since, now),
      until: toTimestamp(flags.until, now),
    },
  });
  await copyOutput(context, output, Config.Tty);
}
