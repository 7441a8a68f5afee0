import { createHash } from 'node:crypto';
import type { Stats } from 'node:fs';
import { open, opendir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { conflict, invalid } from '../../../../common/base/errors.ts';
import { ignoreMissing } from '../../../../common/base/system-errors.ts';
import { isDigest } from '../../../../common/docker/build/context-manifest.ts';
import { CONTEXT_INCOMPLETE } from '../../../../common/docker/build/inputs.ts';
import { dateOf, quoted } from '../../../../common/formats/tar/entry.ts';
import type { TarMember } from '../../../../common/formats/tar/reader.ts';

const CHUNK_BYTES = 1024 * 1024;
const BLOCK_BYTES = 4096;

/** The disk space of a file of `size` bytes. */
export const onDisk = (size: number): number => Math.ceil((size || 1) / BLOCK_BYTES) * BLOCK_BYTES;

/** Files named by their SHA-256. Writes are not synced: every read verifies the digest instead. */
export class BlobStore {
  readonly dir: string;
  readonly #writing = new Set<string>();
  #writes = 0;

  constructor(dir: string) {
    this.dir = dir;
  }

  stat(digest: string): Promise<Stats | undefined> {
    return stat(join(this.dir, digest)).catch(ignoreMissing);
  }

  /** The member's name is its digest. Throws SWM_INVALID_ARGUMENT. */
  async write({ content, entry }: TarMember): Promise<void> {
    const { mtime, path: digest, type } = entry;
    if (type !== 'file' || !isDigest(digest))
      throw invalid(`${quoted(digest)} is not a file that is named by its SHA-256`);
    const name = `partial-${this.#writes++}`;
    const partial = join(this.dir, name);
    this.#writing.add(name);
    try {
      const hash = createHash('sha256');
      const file = await open(partial, 'w', 0o600);
      try {
        for await (const chunk of content) {
          hash.update(chunk);
          await file.appendFile(chunk);
        }
        await file.utimes(dateOf(mtime), dateOf(mtime));
      } finally {
        await file.close();
      }
      if (hash.digest('hex') !== digest) throw invalid(`blob ${digest} does not match its digest`);
      await rename(partial, join(this.dir, digest));
    } catch (error) {
      await rm(partial, { force: true });
      throw error;
    } finally {
      this.#writing.delete(name);
    }
  }

  /** Throws SWM_CONFLICT for a missing blob, and at the end of a damaged one, which it removes. */
  async *read(digest: string, size: number): AsyncGenerator<Buffer> {
    const path = join(this.dir, digest);
    const file = await open(path).catch(ignoreMissing);
    if (!file) throw conflict(CONTEXT_INCOMPLETE);
    const hash = createHash('sha256');
    let left = size;
    try {
      while (left > 0) {
        const { buffer, bytesRead } = await file.read(
          Buffer.allocUnsafe(Math.min(left, CHUNK_BYTES)),
        );
        if (bytesRead === 0) break;
        left -= bytesRead;
        hash.update(buffer.subarray(0, bytesRead));
        yield buffer.subarray(0, bytesRead);
      }
    } finally {
      await file.close();
    }
    if (left === 0 && hash.digest('hex') === digest) return;
    await rm(path, { force: true });
    throw conflict(CONTEXT_INCOMPLETE);
  }

  /** Removes abandoned writes and the blobs that `keeps` rejects. Resolves with the disk space of the rest. */
  async sweep(keeps: (digest: string) => boolean): Promise<number> {
    let bytes = 0;
    for await (const { name } of (await opendir(this.dir).catch(ignoreMissing)) ?? []) {
      if (this.#writing.has(name)) continue;
      if (isDigest(name) && keeps(name)) bytes += onDisk((await this.stat(name))?.size ?? 0);
      else await rm(join(this.dir, name), { force: true });
    }
    return bytes;
  }
}
