import { createHash } from 'node:crypto';
import { ignoringErrors } from '../../../common/base/system-errors.ts';
import { refuseNewer } from '../../../common/system/storage/stored-format.ts';
import { getXattr, setXattr } from '../../runtime/system/file-syscalls.ts';

/** Containers cannot see trusted xattrs, and moves and backups copy them. */
export const MANIFEST_XATTR = 'trusted.swarm.seed';
const VERSION = 1;
const HASH_BYTES = 6;
const ROW_BYTES = 2 * HASH_BYTES + 2;
/** ext4 has 4 KiB for all xattrs of a file, which is also why paths are stored as hashes. */
const ROWS_MAX = 272;
/** The key of the row that precedes the adopted ones. To 0.4.0 it is the row of a removed path. */
const SEPARATOR = 'ff'.repeat(HASH_BYTES);
const UNSUPPORTED = ['ENOTSUP', 'EOPNOTSUPP', 'EPERM'];

/** The digest of every directory. */
export const DIRECTORY = '00'.repeat(HASH_BYTES);

export interface Version {
  readonly digest: string;
  readonly mode: number;
  /** A container wrote the path first, so the merge may update it but never removes it. */
  readonly isAdopted: boolean;
}

export function digestOf(data: string | Uint8Array): string {
  return createHash('sha256').update(data).digest().toString('hex', 0, HASH_BYTES);
}

/**
 * The source's version of each path when it was last seeded: the base of the three-way merge. A lost
 * row is safe, because a file without one is never replaced or removed. Changes are stored at once.
 */
export class Manifest {
  readonly #root: string;
  readonly #rows = new Map<string, Version>();

  /** Throws SWM_NEWER_FORMAT. */
  constructor(root: string) {
    this.#root = root;
    const bytes = Buffer.from(
      ignoringErrors(UNSUPPORTED, () => getXattr(root, MANIFEST_XATTR)) ?? '',
      'latin1',
    );
    refuseNewer('the seed manifest', bytes[0] ?? VERSION, VERSION);
    let isAdopted = false;
    for (let at = 1; at + ROW_BYTES <= bytes.length; at += ROW_BYTES) {
      const row = bytes.subarray(at);
      const key = row.toString('hex', 0, HASH_BYTES);
      if (key === SEPARATOR) {
        isAdopted = true;
        continue;
      }
      this.#rows.set(key, {
        digest: row.toString('hex', HASH_BYTES, 2 * HASH_BYTES),
        mode: row.readUInt16BE(2 * HASH_BYTES),
        isAdopted,
      });
    }
  }

  get(path: string): Version | undefined {
    return this.#rows.get(digestOf(path));
  }

  set(path: string, version: Version): void {
    const old = this.get(path);
    if (old?.digest === version.digest && old.mode === version.mode) return;
    this.#rows.set(digestOf(path), version);
    this.#store();
  }

  delete(path: string): void {
    if (this.#rows.delete(digestOf(path))) this.#store();
  }

  hasOtherThan(paths: readonly string[]): boolean {
    return paths.filter((path) => this.get(path)).length < this.#rows.size;
  }

  keepOnly(paths: readonly string[]): void {
    const kept = new Set(paths.map(digestOf));
    for (const key of this.#rows.keys()) if (!kept.has(key)) this.#rows.delete(key);
    this.#store();
  }

  #store(): void {
    const newest = [...this.#rows].slice(-ROWS_MAX);
    const created = newest.filter(([, { isAdopted }]) => !isAdopted);
    const adopted = newest.filter(([, { isAdopted }]) => isAdopted);
    if (adopted.length > 0)
      adopted.unshift([SEPARATOR, { digest: DIRECTORY, mode: 0, isAdopted: true }]);
    const rows = [...created, ...adopted].map(([key, { digest, mode }]) =>
      Buffer.from(key + digest + mode.toString(16).padStart(4, '0'), 'hex'),
    );
    const value = Buffer.concat([Buffer.of(VERSION), ...rows]).toString('latin1');
    ignoringErrors(UNSUPPORTED, () => setXattr(this.#root, MANIFEST_XATTR, value));
  }
}
