import { crc32 } from 'node:zlib';
import type { Entry } from 'raft-ts';
import type { Clock } from '../../../common/async/clock.ts';
import { systemRandom } from '../../../common/base/random.ts';
import { silentLogger } from '../../../common/log/logger.ts';
import { LogDisk } from '../../../manager/consensus/log/disk.ts';
import { ReservedLogDb } from '../../../manager/consensus/log/reserved-db.ts';
import { type KeyRing, Vault } from '../../../manager/consensus/log/vault.ts';

/** What a log must not lose. The entries are those after the snapshot. */
export interface LogState {
  readonly term: number;
  readonly vote: number;
  readonly snapshot: EntryDigest;
  readonly entries: readonly EntryDigest[];
}

export type EntryDigest = readonly [index: number, term: number, checksum: number];

export const EMPTY_LOG: LogState = { term: 0, vote: 0, snapshot: [0, 0, 0], entries: [] };

export function digestOf({ index, term, data }: Entry): EntryDigest {
  return [index, term, crc32(data ?? '')];
}

/** The storage of a manager, as `Consensus.open` builds it. `keys` is a live list, the newest first. */
export function logAt(dir: string, keys: readonly number[], clock: Clock) {
  const key = (fill: number): Uint8Array => new Uint8Array(32).fill(fill);
  const ring: KeyRing = {
    get current() {
      return key(keys[0] as number);
    },
    get all() {
      return keys.map(key);
    },
  };
  const db = new ReservedLogDb({ clock, logger: silentLogger }, dir);
  const vault = new Vault({ keys: ring, random: systemRandom });
  return { db, disk: new LogDisk({ vault, openLogDb: () => db }, { dir }) };
}

/** Opens the log, and reads all of it. */
export async function openState(disk: LogDisk): Promise<LogState & { snapshotId: string }> {
  const log = await disk.open();
  if (!log) return { ...EMPTY_LOG, snapshotId: '' };
  const { id = '', index = 0, term = 0, chunks = 0 } = log.snapshot ?? {};
  let checksum = 0;
  for (let n = 0; n < chunks; n++) checksum = crc32(await disk.getChunk(id, n), checksum);
  const entries = log.entries.filter((entry) => entry.index > index).map(digestOf);
  return { ...log.hardState, snapshot: [index, term, checksum], entries, snapshotId: id };
}

/** The states that a log may be in: the last acknowledged one, and those attempted since. */
export class PossibleStates {
  #states = [textOf(EMPTY_LOG)];

  attempted(state: LogState): void {
    this.#states.push(textOf(state));
  }

  acknowledged(state: LogState): void {
    this.#states = [textOf(state)];
  }

  check(found: LogState): void {
    if (this.#states.includes(textOf(found))) return;
    throw new Error(
      `the log has\n  ${textOf(found)}\nand may have\n  ${this.#states.join('\n  ')}`,
    );
  }
}

function textOf({ term, vote, snapshot, entries }: LogState): string {
  const digests = [snapshot, ...entries].map((digest) => digest.join('/'));
  return `term ${term}, vote ${vote}, snapshot and entries ${digests.join(' ')}`;
}
