import type { Command } from 'commander';
import type { ServiceObject, TaskObject } from '../../../common/docker/api-types.ts';
import { CliError } from '../../cli-error.ts';
import { ignoreNotFound } from '../../client.ts';
import { copyOutput, frames, write } from '../../container/copy-output.ts';
import type { Context } from '../../context.ts';
import { formatLine, type LineFlags, parseLine, TaskPrefixes } from '../../logs/log-lines.ts';
import { toTimestamp } from '../../options/parse.ts';
import { printSleeping } from '../../service/sleeping.ts';

export interface LogsFlags extends LineFlags {
  /** Sidecar names, and `MAIN_CONTAINER`. Default: all. */
  containers?: readonly string[] | undefined;
  follow?: boolean;
  raw?: boolean;
  since?: string;
  tail: string;
}

/** `service logs`: of all tasks of a service, or of one task. */
export function register(service: Command, context: Context): void {
  addLogsOptions(service.command('logs'))
    .description('Print the logs of a service or task, from all nodes')
    .argument('<service|task>')
    .action((name: string, flags: LogsFlags) => logs(context, name, flags));
}

export function addLogsOptions(command: Command): Command {
  return command
    .option('--details', 'include log driver attributes')
    .option('-f, --follow', 'keep streaming new log output')
    .option('--no-resolve', 'print IDs instead of names')
    .option('--no-task-ids', 'omit task IDs from line prefixes')
    .option('--no-trunc', 'do not truncate IDs')
    .option('--raw', 'print log lines without prefixes')
    .option(
      '--since <time>',
      'start at a timestamp (2024-01-02T13:23:37Z) or a relative time (42m)',
    )
    .option('-n, --tail <lines>', 'number of most recent lines to print per task', 'all')
    .option('-t, --timestamps', 'prefix each line with its timestamp');
}

/** The log source: its API path, whether it has a TTY, and the width of slot numbers. */
interface Source {
  readonly path: string;
  readonly tty: boolean;
  readonly highestSlot: number;
}

export async function logs(context: Context, name: string, flags: LogsFlags): Promise<void> {
  const source = await findSource(context, name);
  if (source.tty && !flags.raw) throw new CliError('tty service logs only supported with --raw');
  const answer = await context.api.stream('GET', source.path, {
    query: {
      containers: flags.containers?.join(','),
      stdout: 1,
      stderr: 1,
      details: flags.raw && !flags.details ? undefined : 1,
      follow: flags.follow ? 1 : undefined,
      since: toTimestamp(flags.since, Date.now()),
      tail: flags.tail,
      timestamps: flags.timestamps ? 1 : undefined,
    },
  });
  if (flags.raw) return copyOutput(context, answer, source.tty);
  const prefixes = new TaskPrefixes(context, flags, source.highestSlot);
  for await (const { stream, data } of frames(answer)) {
    if (stream === 'error') throw new CliError(`Error from daemon in stream: ${data}`);
    const line = parseLine(data, flags.timestamps ?? false);
    const text = formatLine(line, await prefixes.of(line), flags);
    await write(stream === 'stderr' ? context.err.raw : context.out.raw, text);
  }
}

async function findSource(context: Context, name: string): Promise<Source> {
  const id = encodeURIComponent(name);
  const service = await context.api.get<ServiceObject>(`/services/${id}`).catch(ignoreNotFound);
  if (service) {
    printSleeping(context, [service]);
    const { Mode, TaskTemplate } = service.Spec;
    return {
      path: `/services/${service.ID}/logs`,
      tty: TaskTemplate.ContainerSpec?.['TTY'] === true,
      highestSlot: Mode?.Replicated?.Replicas ?? 1,
    };
  }
  const task = await context.api.get<TaskObject>(`/tasks/${id}`).catch(ignoreNotFound);
  if (!task) throw new CliError(`no such task or service: ${name}`);
  const { TTY } = (task.Spec.ContainerSpec ?? {}) as { TTY?: boolean };
  return { path: `/tasks/${task.ID}/logs`, tty: TTY === true, highestSlot: task.Slot ?? 1 };
}
