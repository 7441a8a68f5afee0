import type { Command } from 'commander';
import type { ServiceObject } from '../../../common/api/docker/objects.ts';
import { type Readings, usageReadings, usageWithRates } from '../../monitor/usage/readings.ts';
import { unreachableNodes } from '../../monitor/usage/render.ts';
import { sorted, taskRows, type UsageRow } from '../../monitor/usage/rows.ts';
import type { Context } from '../../output/context.ts';
import { shortId } from '../../output/human.ts';
import { type Column, LIST_FORMAT, printList } from '../../output/list.ts';
import { CLEAR_SCREEN, type Stats, usageColumns } from '../../output/objects/container-stats.ts';

interface StatsFlags {
  format?: string;
  /** `false` with --no-stream. */
  stream: boolean;
  trunc: boolean;
}

export function register(service: Command, context: Context): void {
  service
    .command('stats')
    .description('Show live resource usage of service tasks')
    .argument('[service...]')
    .option(...LIST_FORMAT)
    .option('--no-stream', 'print one sample and exit')
    .option('--no-trunc', 'do not truncate IDs')
    .action((names: string[], flags: StatsFlags) => stats(context, names, flags));
}

async function stats(context: Context, names: readonly string[], flags: StatsFlags): Promise<void> {
  if (!flags.stream) {
    const readings = await usageWithRates(context);
    return show(context, readings, await idsOf(context, names), flags);
  }
  let ids: readonly string[] | undefined;
  for await (const readings of usageReadings(context)) {
    ids ??= await idsOf(context, names);
    if (context.isTerminal && !flags.format) context.out.raw.write(CLEAR_SCREEN);
    show(context, readings, ids, flags);
  }
}

/** Throws if a service does not exist. */
function idsOf({ api }: Context, names: readonly string[]): Promise<string[]> {
  const find = (name: string) =>
    api.get<ServiceObject>(`/services/${encodeURIComponent(name)}`).then(({ ID }) => ID);
  return Promise.all(names.map(find));
}

function show(
  context: Context,
  readings: Readings,
  services: readonly string[],
  flags: StatsFlags,
): void {
  const rows = sorted(taskRows(readings), 'name').filter(
    ({ container }) =>
      container?.task && (services.length === 0 || services.includes(container.task.serviceId)),
  );
  const id = (row: UsageRow) => (flags.trunc ? shortId(row.id) : row.id);
  const columns: Column<UsageRow>[] = [
    { key: 'ID', header: 'TASK ID', value: id },
    { key: 'Name', header: 'NAME', value: ({ name }) => name },
    { key: 'Node', header: 'NODE', value: ({ node }) => node },
    ...usageColumns(statsOf),
  ];
  printList(context, rows, columns, flags, id);
  for (const reason of unreachableNodes(readings)) context.err.write(`${reason}\n`);
}

function statsOf({ container, memorySize, rates }: UsageRow): Stats | undefined {
  if (!container || !rates) return undefined;
  return {
    cpuPercent: rates.cpu * 100,
    memory: container.memoryBytes,
    memoryLimit: memorySize,
    network: [container.receivedBytes, container.sentBytes],
    disk: [container.readBytes, container.writtenBytes],
    processes: container.processes,
  };
}
