import {
  copyFileSync,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  statSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { basename, join } from 'node:path';
import { type Random, randomInt } from '../../../common/base/random.ts';

const RESERVE = 'RESERVE';
const SECTOR_BYTES = 512;
/** The disk may be full, so no write may need a new block. */
const IN_PLACE = { flag: 'r+' };

/** The draw in which a power failure takes everything that was not synced. */
export const WORST_CASE: Random = { float: () => 0, bytes: (size) => new Uint8Array(size) };

/**
 * A model of power failures for one Raft log. The child process records what it has synced, and
 * after its death the parent takes some of the rest.
 */
export class PowerLoss {
  /** Has the synced length of each LevelDB log file, and the synced content of the reserve. */
  readonly #dir: string;

  constructor(dir: string) {
    this.#dir = dir;
    mkdirSync(dir, { recursive: true });
  }

  /** The file at `path` is durable as it is now. */
  synced(path: string): void {
    const name = basename(path);
    if (name === RESERVE) copyFileSync(path, join(this.#dir, name));
    if (name.endsWith('.log')) writeFileSync(join(this.#dir, name), String(statSync(path).size));
  }

  /**
   * Changes the log in `logDir`, and describes the loss. `mark` is an earlier content of the write
   * mark, which is not synced while a manager runs.
   */
  apply(logDir: string, mark: Buffer | undefined, random: Random): string {
    const notes = readdirSync(logDir).flatMap((name) => {
      const path = join(logDir, name);
      if (name === RESERVE) return revertSectors(path, this.#read(name), random);
      return name.endsWith('.log') ? cut(path, Number(String(this.#read(name))), random) : [];
    });
    if (mark && random.float() < 0.5) {
      writeFileSync(`${logDir}.mark`, mark, IN_PLACE);
      notes.push('mark is old');
    }
    return notes.join(', ');
  }

  hasUnsyncedReserve(logDir: string): boolean {
    const path = join(logDir, RESERVE);
    const content = existsSync(path) ? readFileSync(path) : Buffer.alloc(0);
    return !content.equals(Buffer.concat([this.#read(RESERVE)], content.length));
  }

  /** Like `apply`, for a log that is used again: what the failure has left is durable. */
  strike(logDir: string, mark: Buffer | undefined, random: Random): string {
    const lost = this.apply(logDir, mark, random);
    for (const name of readdirSync(logDir)) this.synced(join(logDir, name));
    return lost;
  }

  #read(name: string): Buffer {
    const path = join(this.#dir, name);
    return existsSync(path) ? readFileSync(path) : Buffer.alloc(0);
  }
}

export function readMark(logDir: string): Buffer | undefined {
  const path = `${logDir}.mark`;
  return existsSync(path) ? readFileSync(path) : undefined;
}

/** An appended file keeps what was synced, some of the rest, and maybe a torn record. */
function cut(path: string, synced: number, random: Random): string {
  const content = readFileSync(path);
  const size = content.length;
  const kept = randomInt(random, Math.min(synced, size), size);
  const torn = random.bytes(randomInt(random, 0, Math.min(64, size - kept)));
  content.set(torn, kept);
  writeFileSync(path, content, IN_PLACE);
  truncateSync(path, kept + torn.length);
  return `${kept} of ${size} bytes, ${synced} synced`;
}

/** The sectors of an overwritten file reach the disk in any order. */
function revertSectors(path: string, synced: Buffer, random: Random): string {
  const content = readFileSync(path);
  const old = Buffer.concat([synced], content.length);
  const sector = (of: Buffer, at: number): Buffer => of.subarray(at, at + SECTOR_BYTES);
  const dirty = Array.from({ length: Math.ceil(old.length / SECTOR_BYTES) })
    .map((_, i) => i * SECTOR_BYTES)
    .filter((at) => !sector(old, at).equals(sector(content, at)));
  const split = randomInt(random, 0, dirty.length);
  const some = dirty.filter(() => random.float() < 0.5);
  const losses = [dirty, dirty.slice(0, split), dirty.slice(split), some];
  const lost = losses[randomInt(random, 0, losses.length - 1)] as number[];
  for (const at of lost) content.set(sector(old, at), at);
  if (lost.length > 0) writeFileSync(path, content, IN_PLACE);
  return `${lost.length} of ${dirty.length} unsynced sectors of the reserve are old`;
}
