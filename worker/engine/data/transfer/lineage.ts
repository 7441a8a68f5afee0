import { join } from 'node:path';
import { SwarmError } from '../../../../common/errors.ts';
import { machineFiles } from '../../../../common/storage/files.ts';
import { listOf, mapOf, object, optional, string } from '../../../../common/storage/shape.ts';
import { StoredFormat } from '../../../../common/storage/stored-format.ts';
import { STAMP_SHAPE } from '../../volume/stamp-files.ts';
import type { Origin } from './frames.ts';

/** Where a copy of a volume came from and went to. It tells a superseded copy from unrelated data. */
export interface Lineage extends Origin {
  /** The last final pass that read this copy, and the copy's fingerprint at that time. */
  readonly sent?: { readonly transfer: string; readonly fingerprint: string } | undefined;
}

const FORMAT = new StoredFormat<Lineage>({
  shape: object<Lineage>({
    labels: mapOf(string),
    stamp: optional(STAMP_SHAPE),
    transfers: listOf(string),
    sent: optional(object({ transfer: string, fingerprint: string })),
  }),
});

/** Beside `_data`, so that one rename replaces both. */
export const lineagePath = (dir: string): string => join(dir, 'lineage.json');

/** A missing or unreadable file gives an empty lineage, which permits no overwrite. */
export async function readLineage(dir: string): Promise<Lineage> {
  const name = lineagePath(dir);
  const text = await machineFiles.read(name);
  try {
    const damaged = (what: string) => new SwarmError('SWM_DAMAGED', what);
    return FORMAT.load(() => JSON.parse(text ?? ''), { name, damaged });
  } catch {
    return { labels: {}, transfers: [] };
  }
}

export function writeLineage(dir: string, lineage: Lineage): Promise<void> {
  return machineFiles.write(lineagePath(dir), JSON.stringify(FORMAT.stamp(lineage)), 0o600);
}
