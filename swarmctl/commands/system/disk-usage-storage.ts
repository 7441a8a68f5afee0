// The parts of `system df` that Docker lacks.
import type { NodeStorage, StorageEntry, StorageKind } from '../../../common/api/data/storage.ts';
import { humanSize } from '../../../common/formats/units.ts';
import { renderTable } from '../../output/table.ts';

/** In the order of the rows. */
export const TITLES: Readonly<Record<StorageKind, string>> = {
  images: 'Images',
  containers: 'Containers',
  volumes: 'Local Volumes',
  'build-cache': 'Build Cache',
  'image-content': 'Image Content',
  'container-logs': 'Container Logs',
  'task-logs': 'Removed Task Logs',
  'log-spools': 'Log Spools',
  'kept-copies': 'Kept Copies',
  'standby-copies': 'Standby Copies',
  snapshots: 'Snapshots',
  staging: 'Staging',
  'backup-cache': 'Backup Cache',
  raft: 'Raft',
  audit: 'Audit Log',
  'node-state': 'Node State',
  reserves: 'Reserves',
  unknown: 'Unknown Files',
};

/** A later release may send a kind that has no title here. */
export const titleOf = (kind: StorageKind): string => TITLES[kind] ?? kind;

export function sizeOf(entries: readonly StorageEntry[]): number {
  return entries.reduce((sum, { Size }) => sum + Size, 0);
}

/** The kinds that take space, in the order of the rows. */
export function byKind(entries: readonly StorageEntry[]): Map<StorageKind, StorageEntry[]> {
  const kinds = new Set([
    ...(Object.keys(TITLES) as StorageKind[]),
    ...entries.map(({ Kind }) => Kind),
  ]);
  const groups = [...kinds].map(
    (kind) => [kind, entries.filter(({ Kind }) => Kind === kind)] as const,
  );
  return new Map(groups.filter(([, group]) => sizeOf(group) > 0));
}

export function nodeTable(nodes: readonly NodeStorage[]): string {
  return renderTable(['NODE', 'ON DISK', 'AVAILABLE', 'LARGEST'], nodes.map(nodeRow));
}

function nodeRow({ Name, Storage, Disk, Error: reason }: NodeStorage): string[] {
  if (!Storage || !Disk) return [Name, 'N/A', 'N/A', reason ?? 'unknown before 0.5.0'];
  const largest = [...byKind(Storage)]
    .sort(([, a], [, b]) => sizeOf(b) - sizeOf(a))
    .slice(0, 3)
    .map(([kind, entries]) => `${titleOf(kind)} ${humanSize(sizeOf(entries))}`);
  const available = `${humanSize(Disk.Available)} of ${humanSize(Disk.Size)}`;
  return [Name, humanSize(sizeOf(Storage)), available, largest.join(', ')];
}
