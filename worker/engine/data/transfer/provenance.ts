import { join } from 'node:path';
import { SwarmError } from '../../../../common/base/errors.ts';
import { machineFiles } from '../../../../common/system/storage/files.ts';
import {
  listOf,
  mapOf,
  object,
  optional,
  string,
} from '../../../../common/system/storage/shape.ts';
import { StoredFormat } from '../../../../common/system/storage/stored-format.ts';
import type { DataSize, Lineage } from '../../../../proto/gen/swarm/volumes.ts';
import { LINEAGE_SHAPE, SIZE_SHAPE, STAMP_SHAPE } from '../../volume/stamp-files.ts';
import type { Origin } from './frames.ts';

/** Where a copy of a volume came from and went to. It tells a superseded copy from unrelated data. */
export interface Provenance extends Origin {
  /** Of the backup that was downloaded. */
  readonly lineage?: Lineage | undefined;
  /** The size on the source's disk at the final pass. Absent if 0.4.0 received it. */
  readonly sourceSize?: DataSize | undefined;
  /** The last final pass that read this copy, and the copy's fingerprint at that time. */
  readonly sent?: { readonly transfer: string; readonly fingerprint: string } | undefined;
}

const FORMAT = new StoredFormat<Provenance>({
  shape: object<Provenance>({
    labels: mapOf(string),
    stamp: optional(STAMP_SHAPE),
    transfers: listOf(string),
    lineage: LINEAGE_SHAPE,
    sourceSize: SIZE_SHAPE,
    sent: optional(object({ transfer: string, fingerprint: string })),
  }),
});

/** Beside `_data`, so that one rename replaces both. */
export const provenancePath = (dir: string): string => join(dir, 'lineage.json');

/** A missing or unreadable file gives an empty provenance, which permits no overwrite. */
export async function readProvenance(dir: string): Promise<Provenance> {
  const name = provenancePath(dir);
  const text = await machineFiles.read(name);
  try {
    const damaged = (what: string) => new SwarmError('SWM_DAMAGED', what);
    return FORMAT.load(() => JSON.parse(text ?? ''), { name, damaged });
  } catch {
    return { labels: {}, transfers: [] };
  }
}

export function writeProvenance(dir: string, provenance: Provenance): Promise<void> {
  return machineFiles.write(provenancePath(dir), JSON.stringify(FORMAT.stamp(provenance)), 0o600);
}
