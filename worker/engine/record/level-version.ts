import type { Level } from 'level';
import { decodeRecord, encodeRecord } from '../../../common/system/storage/checksum.ts';
import { refuseNewer } from '../../../common/system/storage/stored-format.ts';

/** Sorts before every key that an earlier release reads, `#written` included. */
const VERSION_KEY = '#format';

/**
 * Reads the format version of a database, and records `known` if it has none, which means version
 * 1. Throws SWM_NEWER_FORMAT before anything is written.
 */
export async function claimLevel(level: Level<string, Buffer>, known: number): Promise<void> {
  const stored = await level.get(VERSION_KEY);
  const found = Number((stored && decodeRecord(VERSION_KEY, stored))?.toString() ?? 0);
  refuseNewer(level.location, found, known);
  if (found === known) return;
  await level.put(VERSION_KEY, encodeRecord(VERSION_KEY, Buffer.from(String(known))));
}
