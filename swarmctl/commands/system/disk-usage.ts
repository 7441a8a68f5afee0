import type { Command } from 'commander';
import type { StorageEntry, StorageKind } from '../../../common/api/data/storage.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { CliError } from '../../base/cli-error.ts';
import { filtersQuery } from '../../client/client.ts';
import { type Context, print } from '../../output/context.ts';
import { type Column, LIST_FORMAT, printList } from '../../output/list.ts';
import { type DiskUsage, printDetails } from './disk-usage-details.ts';
import { byKind, nodeTable, sizeOf, titleOf } from './disk-usage-storage.ts';

/** A number is absent where it does not apply. */
interface Row {
  readonly kind: StorageKind;
  readonly total?: number;
  readonly active?: number;
  readonly size?: number;
  readonly reclaimable?: number;
  readonly onDisk?: number;
}

interface Flags {
  readonly format?: string;
  readonly verbose?: boolean;
  readonly node?: string;
}

const RUNNING = new Set(['running', 'paused', 'restarting']);
const DISPOSABLE: readonly StorageKind[] = ['build-cache', 'snapshots', 'backup-cache'];

const shown = (bytes: number | undefined): string => (bytes === undefined ? '-' : humanSize(bytes));

const COLUMNS: readonly Column<Row>[] = [
  { key: 'Type', header: 'TYPE', value: ({ kind }) => titleOf(kind) },
  { key: 'TotalCount', header: 'TOTAL', value: ({ total }) => String(total ?? '-') },
  { key: 'Active', header: 'ACTIVE', value: ({ active }) => String(active ?? '-') },
  {
    key: 'Size',
    header: 'SIZE',
    value: ({ size = 0 }) => humanSize(size),
    cell: ({ size }) => shown(size),
  },
  {
    key: 'Reclaimable',
    header: 'RECLAIMABLE',
    value: ({ reclaimable, size }) =>
      size && reclaimable !== undefined
        ? `${humanSize(reclaimable)} (${Math.floor((reclaimable / size) * 100)}%)`
        : shown(reclaimable),
  },
];

const DISK_COLUMNS: readonly Column<Row>[] = [
  { key: 'DiskSize', header: 'ON DISK', value: ({ onDisk }) => shown(onDisk) },
  {
    key: 'DiskBytes',
    header: 'BYTES ON DISK',
    hidden: true,
    value: ({ onDisk = 0 }) => String(onDisk),
    data: ({ onDisk = 0 }) => onDisk,
  },
];

export function register(system: Command, context: Context): void {
  system
    .command('df')
    .description('Show disk usage by object type')
    .option(...LIST_FORMAT)
    .option('-v, --verbose', 'list each image, container, volume, build cache, copy and snapshot')
    .option('--node <node>', 'show this node of the cluster instead')
    .action(async (flags: Flags) => {
      const usage = await fetchUsage(context, flags);
      const columns = usage.Storage ? [...COLUMNS, ...DISK_COLUMNS] : COLUMNS;
      if (flags.verbose) printDetails(context, usage, flags.format);
      else printList(context, rows(usage), columns, flags, ({ kind }) => kind);
      if (usage.Nodes && !flags.format) print(context, `\n${nodeTable(usage.Nodes)}`);
    });
}

async function fetchUsage({ api }: Context, { node }: Flags): Promise<DiskUsage> {
  if (node === undefined) return api.get('/system/df', { storage: 1 });
  const query = { storage: 1, ...filtersQuery([`node=${node}`]) };
  const usage = await (await api.ofCluster()).get<DiskUsage>('/system/df', query);
  const failure = usage.Nodes
    ? usage.Nodes[0]?.Error
    : '--node requires a manager of 0.5.0 or later';
  if (failure) throw new CliError(failure);
  return usage;
}

function rows(usage: DiskUsage): Row[] {
  const stored = byKind(usage.Storage ?? []);
  const docker = dockerRows(usage).map((row) => {
    const onDisk = sizeOf(stored.get(row.kind) ?? []);
    // The files are outside the state directory, as with --containerd.
    return row.size && !onDisk ? row : { ...row, onDisk };
  });
  const others = [...stored].filter(([kind]) => !docker.some((row) => row.kind === kind));
  return [...docker, ...others.map(([kind, entries]) => storageRow(kind, entries))];
}

function storageRow(kind: StorageKind, entries: readonly StorageEntry[]): Row {
  const onDisk = sizeOf(entries);
  return {
    kind,
    onDisk,
    ...(entries.some(({ Name }) => Name) && { total: entries.length }),
    // Docker's size of the volumes includes the kept copies.
    ...(kind !== 'kept-copies' && { size: onDisk }),
    ...(DISPOSABLE.includes(kind) && { reclaimable: onDisk }),
  };
}

function dockerRows({ LayersSize, Images, Containers, Volumes, BuildCache }: DiskUsage): Row[] {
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
    { ...summary('images', images), size: LayersSize },
    summary('containers', containers),
    summary('volumes', volumes),
    ...(caches.length > 0 ? [summary('build-cache', caches)] : []),
  ];
}

function summary(kind: StorageKind, items: readonly { size: number; active: boolean }[]): Row {
  const sum = (some: typeof items) => some.reduce((total, { size }) => total + size, 0);
  return {
    kind,
    total: items.length,
    active: items.filter(({ active }) => active).length,
    size: sum(items),
    reclaimable: sum(items.filter(({ active }) => !active)),
  };
}
