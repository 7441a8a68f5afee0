import type { Command } from 'commander';
import { humanSize } from '../../../common/formats/units.ts';
import type { Context } from '../../output/context.ts';
import { type Column, LIST_FORMAT, printList } from '../../output/list.ts';
import { type DiskUsage, printDetails } from './disk-usage-details.ts';

interface Row {
  readonly type: string;
  readonly total: number;
  readonly active: number;
  readonly size: number;
  readonly reclaimable: number;
}

const RUNNING = new Set(['running', 'paused', 'restarting']);

const COLUMNS: readonly Column<Row>[] = [
  { key: 'Type', header: 'TYPE', value: ({ type }) => type },
  { key: 'TotalCount', header: 'TOTAL', value: ({ total }) => String(total) },
  { key: 'Active', header: 'ACTIVE', value: ({ active }) => String(active) },
  { key: 'Size', header: 'SIZE', value: ({ size }) => humanSize(size) },
  {
    key: 'Reclaimable',
    header: 'RECLAIMABLE',
    value: ({ reclaimable, size }) =>
      size > 0
        ? `${humanSize(reclaimable)} (${Math.floor((reclaimable / size) * 100)}%)`
        : humanSize(reclaimable),
  },
];

export function register(system: Command, context: Context): void {
  system
    .command('df')
    .description('Show disk usage by object type')
    .option(...LIST_FORMAT)
    .option('-v, --verbose', 'list each image, container, volume and build cache')
    .action(async (flags: { format?: string; verbose?: boolean }) => {
      const usage = await context.api.get<DiskUsage>('/system/df');
      if (flags.verbose) printDetails(context, usage, flags.format);
      else printList(context, rows(usage), COLUMNS, flags, ({ type }) => type);
    });
}

function rows({ LayersSize, Images, Containers, Volumes, BuildCache }: DiskUsage): Row[] {
  const images = (Images ?? []).map((image) => ({
    // Layers shared with other images are not reclaimable.
    size: image.Size - Math.max(image.SharedSize ?? 0, 0),
    active: image.Containers > 0,
  }));
  const containers = (Containers ?? []).map((container) => ({
    size: container.SizeRw ?? 0,
    active: RUNNING.has(container.State),
  }));
  const volumes = (Volumes ?? []).map(({ UsageData }) => ({
    size: Math.max(UsageData?.Size ?? 0, 0),
    active: (UsageData?.RefCount ?? 0) > 0,
  }));
  const caches = (BuildCache ?? []).map(({ Size }) => ({ size: Size, active: false }));
  return [
    { ...summary('Images', images), size: LayersSize },
    summary('Containers', containers),
    summary('Local Volumes', volumes),
    ...(caches.length > 0 ? [summary('Build Cache', caches)] : []),
  ];
}

function summary(type: string, items: readonly { size: number; active: boolean }[]): Row {
  const sum = (some: typeof items) => some.reduce((total, { size }) => total + size, 0);
  return {
    type,
    total: items.length,
    active: items.filter(({ active }) => active).length,
    size: sum(items),
    reclaimable: sum(items.filter(({ active }) => !active)),
  };
}
