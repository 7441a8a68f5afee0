import type { Command } from 'commander';
import type { LogsFlags } from '../../monitor/logs/print-logs.ts';
import { serviceLogs } from '../../monitor/logs/service-logs.ts';
import { SINCE, UNTIL } from '../../options/time-range.ts';
import type { Context } from '../../output/context.ts';

/** `service logs`: of all tasks of a service, or of one task. */
export function register(service: Command, context: Context): void {
  addLogsOptions(service.command('logs'))
    .description('Print the logs of a service or task, from all nodes, with those of removed tasks')
    .argument('<service|task>')
    .action((name: string, flags: LogsFlags) => serviceLogs(context, name, flags));
}

export function addLogsOptions(command: Command): Command {
  return command
    .option('--details', 'include log driver attributes')
    .option('-f, --follow', 'keep streaming new log output')
    .option(
      '--grep <pattern>',
      'print only lines that match a regular expression; (?i) ignores case',
    )
    .option('--no-resolve', 'print IDs instead of names')
    .option('--no-task-ids', 'omit task IDs from line prefixes')
    .option('--no-trunc', 'do not truncate IDs')
    .option('--raw', 'print log lines without prefixes')
    .option(...SINCE)
    .option(
      '-n, --tail <lines>',
      'number of most recent lines to print per task; the removed tasks on a node count as one',
      'all',
    )
    .option('-t, --timestamps', 'prefix each line with its timestamp')
    .option(...UNTIL);
}
