import type { StatsFs } from 'node:fs';
import { mkdir, mkdtemp, readdir, statfs } from 'node:fs/promises';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { finished } from 'node:stream/promises';
import type { Clock } from '../../../../common/async/clock.ts';
import { TimeSlices } from '../../../../common/async/time-slices.ts';
import {
  conflict,
  failedPrecondition,
  invalid,
  isSwarmError,
} from '../../../../common/base/errors.ts';
import {
  addEntry,
  type ContextEntry,
  type ContextManifest,
  decodePage,
  isDigest,
} from '../../../../common/docker/build/context-manifest.ts';
import {
  type CachedContext,
  CONTEXT_INCOMPLETE,
  PAGE_LIST,
} from '../../../../common/docker/build/inputs.ts';
import type { TarMember } from '../../../../common/formats/tar/reader.ts';
import { CONTEXT_LIMITS, IMAGE_GC_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';
import { tarEntries } from '../../../runtime/image/archive/tar-entries.ts';
import type { Reclaimer } from '../../disk/reclaimer.ts';
import { removePath } from '../remove-path.ts';
import { BlobStore, onDisk } from './blob-store.ts';
import { updateTree } from './update-tree.ts';

/** How long the blobs of an upload are protected from eviction, if no build uses them. */
const UPLOAD_GRACE_MS = 10 * 60_000;
const CACHE_SHARE = 1 / 10;
/** Uploads leave the smaller of these free, for Raft. */
const FREE_SHARE = 1 / 20;
const FREE_BYTES = 2 ** 29;
const DIGEST_LINE_BYTES = 65;

/** A context as files. Known only in memory, so a tree from before a crash is never used. */
interface Tree {
  readonly dir: string;
  readonly pages: readonly string[];
  readonly bytes: number;
  readonly usedAt: number;
}

export interface CheckedOut {
  readonly dir: string;
  readonly manifest: ContextManifest;
}

/**
 * Build contexts as blobs, and the most recent ones as directories. `receive` may run at any time;
 * the caller serializes the other methods with each other and with the use of a directory.
 */
export class ContextCache {
  readonly #clock: Clock;
  readonly #reclaimer: Pick<Reclaimer, 'reclaim'>;
  readonly #blobs: BlobStore;
  readonly #treesDir: string;
  readonly #maxBytes: number;
  /** By key, least recently used first. */
  readonly #trees = new Map<string, Tree>();
  /** When each page last had upload activity, until it is built. */
  readonly #uploads = new Map<string, { activeAt: number }>();
  /** Undefined until the blobs of previous runs are counted. */
  #blobBytes: number | undefined;
  /** Since unreferenced blobs were last removed. Those of previous runs may belong to any context. */
  #receivedBytes = 0;

  constructor(
    { clock, reclaimer }: { clock: Clock; reclaimer: Pick<Reclaimer, 'reclaim'> },
    init: { dir: string; maxBytes?: number },
  ) {
    this.#clock = clock;
    this.#reclaimer = reclaimer;
    this.#blobs = new BlobStore(join(init.dir, 'blobs'));
    this.#treesDir = join(init.dir, 'trees');
    this.#maxBytes = init.maxBytes ?? CONTEXT_LIMITS.cache.max;
  }

  /** Stores the blobs of an archive. Resolves with those that the pages it lists still lack. */
  async receive(tar: AsyncIterable<Buffer>): Promise<string[]> {
    await mkdir(this.#blobs.dir, { recursive: true, mode: 0o700 });
    let { free } = await this.#diskSpace();
    let written = 0;
    const upload = { activeAt: 0 };
    let pages: string[] | undefined;
    for await (const member of tarEntries(tar)) {
      upload.activeAt = this.#clock.monotonic();
      if (!pages) {
        pages = await pageList(member);
        for (const page of pages) this.#uploads.set(page, upload);
        continue;
      }
      const bytes = onDisk(member.entry.size);
      // The file is stored again in its tree.
      free -= 2 * bytes;
      if (free < 0) {
        const needed = written + 2 * bytes;
        await this.#reclaimer.reclaim((disk) => freeBytesOf(disk) >= needed);
        free = (await this.#diskSpace()).free - needed;
      }
      if (free < 0) {
        throw failedPrecondition(
          'the node lacks disk space for the build context',
          'List unneeded files in .dockerignore, or free disk space with "swarmctl system prune".',
        );
      }
      await this.#blobs.write(member);
      written += bytes;
      this.#receivedBytes += bytes;
      if (this.#blobBytes !== undefined) this.#blobBytes += bytes;
    }
    return this.#missing(pages ?? []);
  }

  /** Throws SWM_CONFLICT if a blob is missing or damaged; `receive` then names it. */
  async checkOut({ Key, Pages }: CachedContext): Promise<CheckedOut> {
    const known = this.#trees.get(Key);
    this.#trees.delete(Key);
    const decoded = new Map<string, ContextEntry[]>();
    try {
      const { bytes, manifest } = await this.#read(Pages, decoded);
      const before = known && (await this.#read(known.pages, decoded).catch(ifIncomplete));
      await mkdir(this.#treesDir, { recursive: true, mode: 0o700 });
      const dir = known && before ? known.dir : await mkdtemp(`${this.#treesDir}/`);
      const parts = { blobs: this.#blobs, clock: this.#clock };
      await updateTree(parts, dir, before?.manifest ?? new Map(), manifest);
      this.#trees.set(Key, { dir, pages: Pages, bytes, usedAt: this.#clock.now() });
      for (const page of Pages) this.#uploads.delete(page);
      return { dir, manifest };
    } catch (error) {
      ifIncomplete(error);
      await this.#removeDamaged(decoded.values());
      throw error;
    }
  }

  /** Evicts the least recently used contexts, and removes what failures and previous runs left. */
  async trim(): Promise<void> {
    for (const [page, { activeAt }] of this.#uploads)
      if (this.#clock.monotonic() - activeAt > UPLOAD_GRACE_MS) this.#uploads.delete(page);
    for (const key of [...this.#trees.keys()].slice(0, -CONTEXT_LIMITS.trees.max))
      this.#trees.delete(key);
    this.#blobBytes ??= await this.#blobs.sweep(() => true);
    const max = this.#blobBytes > 0 ? (await this.#diskSpace()).max : this.#maxBytes;
    const treeBytes = () => [...this.#trees.values()].reduce((sum, { bytes }) => sum + bytes, 0);
    const superseded = this.#receivedBytes - treeBytes();
    if (this.#blobBytes + treeBytes() > max || superseded > IMAGE_GC_LIMITS.supersededFiles.max) {
      for (const key of this.#trees.keys()) if (2 * treeBytes() > max) this.#trees.delete(key);
      await this.#removeUnreferenced();
    }
    const kept = new Set([...this.#trees.values()].map(({ dir }) => dir));
    for (const name of await readdir(this.#treesDir).catch(() => [])) {
      if (!kept.has(join(this.#treesDir, name))) await removePath(join(this.#treesDir, name));
    }
  }

  /** Keeps the blobs of a context until its next checkout. */
  protect({ Pages }: CachedContext): void {
    for (const page of Pages) this.#uploads.set(page, { activeAt: this.#clock.monotonic() });
  }

  release({ Pages }: CachedContext): void {
    for (const page of Pages) this.#uploads.delete(page);
  }

  async expire(usedSince: number): Promise<void> {
    if ([...this.#trees.values()].some(({ usedAt }) => usedAt < usedSince))
      await this.evict(usedSince);
  }

  /** Removes old versions of files, and the contexts not `usedSince`. Resolves with whether there were any. */
  async evict(usedSince: number): Promise<boolean> {
    const [trees, bytes] = [
      this.#trees.size,
      this.#blobBytes ?? (await this.#blobs.sweep(() => true)),
    ];
    for (const [key, { usedAt }] of this.#trees) if (usedAt < usedSince) this.#trees.delete(key);
    await this.trim();
    await this.#removeUnreferenced();
    return this.#trees.size < trees || (this.#blobBytes ?? 0) < bytes;
  }

  /** Spares recent uploads, because their builds may be waiting. */
  async prune(): Promise<void> {
    await this.evict(Infinity);
  }

  async #missing(pages: readonly string[]): Promise<string[]> {
    const complete = this.#pagesOfTrees();
    const missing = new Set<string>();
    for (const page of new Set(pages.filter((one) => !complete.has(one)))) {
      const entries = await this.#page(page).catch(ifIncomplete);
      if (!entries) missing.add(page);
      for (const { digest, size } of entries ?? []) {
        if (size > 0 && (await this.#blobs.stat(digest))?.size !== size) missing.add(digest);
      }
      if (missing.size >= CONTEXT_LIMITS.missing.max) break;
    }
    return [...missing].slice(0, CONTEXT_LIMITS.missing.max);
  }

  async #read(pages: readonly string[], decoded: Map<string, ContextEntry[]>) {
    const manifest: ContextManifest = new Map();
    const slices = new TimeSlices({ clock: this.#clock }, 'build context');
    let bytes = 0;
    let characters = 0;
    for (const page of pages) {
      const entries = decoded.get(page) ?? (await this.#page(page));
      decoded.set(page, entries);
      for (const entry of entries) {
        addEntry(manifest, entry);
        bytes += onDisk(entry.size);
        characters += entry.path.length + entry.target.length;
      }
      checkLimit(CONTEXT_LIMITS.paths, 'build context', characters);
      if (slices.isUsedUp) await slices.next();
    }
    return { bytes, manifest };
  }

  async #page(digest: string): Promise<ContextEntry[]> {
    const stats = await this.#blobs.stat(digest);
    if (!stats) throw conflict(CONTEXT_INCOMPLETE);
    checkLimit(CONTEXT_LIMITS.page, 'build context', stats.size);
    return decodePage(await buffer(this.#blobs.read(digest, stats.size)));
  }

  #pagesOfTrees(): Set<string> {
    return new Set([...this.#trees.values()].flatMap(({ pages }) => pages));
  }

  /** A power loss damages many blobs, and one more upload must replace them all. */
  async #removeDamaged(pages: Iterable<ContextEntry[]>): Promise<void> {
    // Other trees may share the blobs, so their pages no longer count as complete.
    this.#trees.clear();
    for (const entries of pages) {
      for (const { digest, size } of entries.filter((entry) => entry.size > 0))
        await finished(Readable.from(this.#blobs.read(digest, size)).resume()).catch(ifIncomplete);
    }
  }

  async #removeUnreferenced(): Promise<void> {
    const kept = new Set([...this.#pagesOfTrees(), ...this.#uploads.keys()]);
    for (const page of [...kept]) {
      for (const { digest } of await this.#page(page).catch(() => [])) kept.add(digest);
    }
    this.#blobBytes = await this.#blobs.sweep((digest) => kept.has(digest));
    this.#receivedBytes = 0;
  }

  async #diskSpace(): Promise<{ free: number; max: number }> {
    const disk = await statfs(this.#blobs.dir);
    return {
      free: freeBytesOf(disk),
      max: Math.min(this.#maxBytes, disk.blocks * disk.bsize * CACHE_SHARE),
    };
  }
}

function freeBytesOf({ bavail, blocks, bsize }: StatsFs): number {
  return bavail * bsize - Math.min(FREE_BYTES, blocks * bsize * FREE_SHARE);
}

async function pageList({ content, entry }: TarMember): Promise<string[]> {
  const malformed = invalid(
    `the archive must start with "${PAGE_LIST}", a list of SHA-256 digests`,
  );
  if (entry.path !== PAGE_LIST) throw malformed;
  checkLimit(CONTEXT_LIMITS.pages, PAGE_LIST, Math.ceil(entry.size / DIGEST_LINE_BYTES));
  const pages = (await buffer(content)).toString().split('\n').filter(Boolean);
  if (!pages.every(isDigest)) throw malformed;
  return pages;
}

function ifIncomplete(error: unknown): undefined {
  if (!isSwarmError(error, 'SWM_CONFLICT')) throw error;
}
