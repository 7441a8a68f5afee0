import { setTimeout as delay } from 'node:timers/promises';
import type { Command } from 'commander';
import { ApiError } from '../../client/client.ts';
import { inspectContainer } from '../../container/inspect.ts';
import { containerPath } from '../../container/paths.ts';
import type { Context } from '../../output/context.ts';
import { LIST_FORMAT, printList } from '../../output/list.ts';
import {
  CLEAR_SCREEN,
  type StatsRow,
  type StatsSample,
  statsColumns,
} from '../../output/objects/container-stats.ts';

interface StatsFlags {
  all?: boolean;
  format?: string;
  /** `false` with --no-stream. */
  stream: boolean;
  trunc: boolean;
}

interface Named {
  readonly id: string;
  readonly name: string;
}

const INTERVAL_MS = 1_000;

export function register(parent: Command, context: Context): void {
  parent
    .command('stats')
    .description('Show live resource usage of containers')
    .argument('[container...]')
    .option('-a, --all', 'include stopped containers')
    .option(...LIST_FORMAT)
    .option('--no-stream', 'print one sample and exit')
    .option('--no-trunc', 'do not truncate IDs')
    .action((names: string[], flags: StatsFlags) => stats(context, names, flags));
}

async function stats(context: Context, names: readonly string[], flags: StatsFlags): Promise<void> {
  const columns = statsColumns(flags.trunc);
  const id = ({ id }: Named) => id;
  const show = (rows: readonly StatsRow[]) => printList(context, rows, columns, flags, id);
  if (!flags.stream) {
    const containers = await select(context, names, flags);
    return show(await Promise.all(containers.map((one) => measure(context, one, { stream: 0 }))));
  }
  const rates = new Rates();
  for (;;) {
    const containers = await select(context, names, flags);
    const rows = await Promise.all(
      containers.map((one) => measure(context, one, { stream: 0, 'one-shot': 1 })),
    );
    if (context.isTerminal && !flags.format) context.out.raw.write(CLEAR_SCREEN);
    show(rows.map((row) => rates.apply(row)));
    await delay(INTERVAL_MS);
  }
}

async function select(
  context: Context,
  names: readonly string[],
  flags: StatsFlags,
): Promise<Named[]> {
  if (names.length > 0) {
    const found = await Promise.all(names.map((name) => inspectContainer(context, name)));
    return found.map(({ Id, Name }) => ({ id: Id, name: Name.replace(/^\//, '') }));
  }
  const query = flags.all ? { all: 1 } : {};
  const all = await context.api.get<{ Id: string; Names: string[] }[]>('/containers/json', query);
  return all.map(({ Id, Names }) => ({ id: Id, name: (Names[0] ?? '').replace(/^\//, '') }));
}

async function measure(
  context: Context,
  { id, name }: Named,
  query: Record<string, number>,
): Promise<StatsRow> {
  try {
    const sample = await context.api.get<StatsSample>(containerPath(id, 'stats'), query);
    return { id, name, sample };
  } catch (error) {
    // The container may have exited or been removed since it was listed.
    if (!(error instanceof ApiError)) throw error;
    return { id, name, sample: undefined };
  }
}

/** Rates need two samples, so the previous one is kept for each container. */
class Rates {
  #before = new Map<string, StatsSample>();

  apply(row: StatsRow): StatsRow {
    if (!row.sample) return row;
    const before = this.#before.get(row.id)?.cpu_stats;
    this.#before.set(row.id, row.sample);
    return before ? { ...row, sample: { ...row.sample, precpu_stats: before } } : row;
  }
}
