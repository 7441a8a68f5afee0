import { type Command, Option } from 'commander';
import { usageTable } from '../../monitor/usage/layout.ts';
import { usageReadings, usageWithRates } from '../../monitor/usage/readings.ts';
import {
  applyKey,
  renderScreen,
  type Selection,
  unreachableNodes,
} from '../../monitor/usage/render.ts';
import { SORTS, sorted } from '../../monitor/usage/rows.ts';
import { Screen } from '../../monitor/usage/screen.ts';
import { VIEWS } from '../../monitor/usage/views.ts';
import { type Context, print } from '../../output/context.ts';
import { printList } from '../../output/list.ts';
import { printProcesses } from '../container/top.ts';

interface TopFlags extends Selection {
  format?: string;
  once?: boolean;
}

export function register(parent: Command, context: Context): void {
  parent
    .command('top')
    .description(
      'Show live resource usage of nodes, services and tasks, or the processes of a container',
    )
    .argument('[container]')
    .argument('[ps-options...]', 'options passed to ps(1)')
    .addOption(
      new Option('--view <view>', 'initial view').choices(Object.keys(VIEWS)).default('nodes'),
    )
    .addOption(
      new Option('--sort <column>', 'sort column; usage is sorted in descending order')
        .choices(SORTS)
        .default('cpu'),
    )
    .option(
      '--format <template>',
      'print once, formatted with a Go template, "table TEMPLATE" or "json"',
    )
    .option('--once', 'print one table and exit (the default without a terminal)')
    .passThroughOptions()
    .action(async (container: string | undefined, psOptions: string[], flags: TopFlags) => {
      if (container !== undefined) return printProcesses(context, container, psOptions);
      const isLive = context.isTerminal && context.env['TERM'] !== 'dumb';
      if (isLive && !flags.once && flags.format === undefined) return live(context, flags);
      return once(context, flags);
    });
}

async function once(context: Context, { view, sort, format }: TopFlags): Promise<void> {
  const { columns, rows } = VIEWS[view];
  const readings = await usageWithRates(context);
  const found = sorted(rows(readings), sort);
  if (format !== undefined) printList(context, found, columns, { format }, ({ id }) => id);
  else {
    const width = (context.isTerminal && context.out.raw.columns) || Number.POSITIVE_INFINITY;
    for (const line of usageTable(found, columns, width)) print(context, line);
  }
  for (const reason of unreachableNodes(readings)) context.err.write(`${reason}\n`);
}

async function live(context: Context, first: Selection): Promise<void> {
  const end = new AbortController();
  let selection = first;
  const source = usageReadings(context, end.signal);
  // Read before opening the screen, so that a connection error does not make it flash.
  let readings = (await source.next()).value;
  const draw = () => {
    const { lines, headerAt } = renderScreen(readings, selection, screen.size);
    screen.draw(lines, headerAt);
  };
  const screen = new Screen(context, {
    onKey(key) {
      selection = applyKey(selection, key);
      draw();
    },
    onResize: draw,
    onEnd: () => end.abort(),
  });
  try {
    draw();
    for await (const next of source) {
      readings = next;
      draw();
    }
  } catch (error) {
    if (!end.signal.aborted) throw error;
  } finally {
    screen.close();
  }
}
