import type { DataSize, DataVersion, Lineage } from '../../../proto/gen/swarm/volumes.ts';
import { safeCount } from '../../base/safe-count.ts';
import { VOLUME_RECORD_LIMITS } from '../../limits/volume-records.ts';
import type { CopyVersion } from '../lineage.ts';

const ID_LENGTH_MAX = 64;
const UINT32_MAX = 2 ** 32 - 1;

/** Bounds what a node or a repository's tags can make a manager store. */
export function safeVersion(version: Partial<CopyVersion> | undefined): DataVersion {
  const { dataId, generation, lineage } = version ?? {};
  return { dataId: safeId(dataId), generation: uint32(generation), lineage: safeLineage(lineage) };
}

function safeLineage(lineage: Partial<Lineage> | undefined): Lineage | undefined {
  if (!Array.isArray(lineage?.branches) || lineage.branches.length === 0) return undefined;
  return {
    snapshots: uint32(lineage.snapshots),
    branches: lineage.branches
      .slice(-VOLUME_RECORD_LIMITS.branches.max)
      .map((branch) => ({ id: safeId(branch?.id), first: uint32(branch?.first) })),
    size: safeSize(lineage.size),
    peak: safeSize(lineage.peak),
    lastFull: uint32(lineage.lastFull),
    takenAtMs: safeCount(lineage.takenAtMs),
  };
}

function safeSize(size: DataSize | undefined): DataSize {
  return { files: safeCount(size?.files), bytes: safeCount(size?.bytes) };
}

function safeId(id: unknown): string {
  return typeof id === 'string' ? id.slice(0, ID_LENGTH_MAX) : '';
}

function uint32(value: number | undefined): number {
  return Math.min(safeCount(value), UINT32_MAX);
}
