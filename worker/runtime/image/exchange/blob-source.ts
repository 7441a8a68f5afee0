import { type FileHandle, open, readdir } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { PluginsRequest } from '../../../../proto/gen/containerd/introspection.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { readOrEmpty } from '../../system/optional-files.ts';
import type { ContentStore } from '../store/content.ts';
import type { ImageStore } from '../store/store.ts';
import type { Download, Downloads } from './downloads.ts';
import { keyOf } from './proof.ts';

const PIECE_BYTES = 256 * 1024;
/** A larger index is rebuilt, which drops the blobs of removed images. */
const KNOWN_BLOBS_MAX = 4_096;
/** By then the reader has long since switched to another source. */
const STALL_TIMEOUT_MS = 20_000;
/** Set on a manifest or index that was pulled with credentials. */
export const PRIVATE_LABEL = 'swarm/private';
/** Set on a manifest or index that was built, loaded or imported on a swarm node, not pulled. */
export const LOCAL_ONLY_LABEL = 'swarm/homemade';

export interface BlobSourceComponents {
  readonly client: ContainerdClient;
  readonly content: ContentStore;
  readonly images: ImageStore;
  readonly downloads: Downloads;
  readonly clock: Clock;
}

/** A blob that other nodes may read. */
export interface SharedBlob {
  readonly digest: string;
  readonly size: number;
  read(start: number): AsyncGenerator<Buffer>;
}

/**
 * The blobs that this node serves to peers: those of its images and of pulls in progress. They are
 * read from containerd's files, because its API serves only complete blobs.
 */
export class BlobSource {
  readonly #parts: BlobSourceComponents;
  /** Keyed by `keyOf`. Some blobs may have been removed since. */
  readonly #known = new Map<string, { readonly digest: string; readonly isDocument: boolean }>();
  #root: Promise<string> | undefined;

  constructor(components: BlobSourceComponents) {
    this.#parts = components;
  }

  /** Adds a downloaded blob, whose image may still be incomplete. */
  add(digest: string): void {
    this.#known.set(keyOf(digest), { digest, isDocument: false });
  }

  /** Returns the keys whose blobs are complete on this node. */
  async has(keys: readonly string[]): Promise<string[]> {
    const sizes = await Promise.all(keys.map((key) => this.#whole(key)));
    return keys.filter((_, index) => sizes[index]);
  }

  async find(key: string): Promise<SharedBlob | undefined> {
    const download = this.#parts.downloads.get(key);
    if (!download) return this.#whole(key);
    const { digest, size } = download;
    return { digest, size, read: (start) => this.#follow(download, start) };
  }

  async #whole(key: string): Promise<SharedBlob | undefined> {
    if (!this.#known.has(key)) await this.#look();
    const { digest, isDocument } = this.#known.get(key) ?? {};
    if (!digest) return undefined;
    const info = await this.#parts.content.info(digest);
    if (!info) this.#known.delete(key);
    if (!info || (isDocument && info.labels[PRIVATE_LABEL])) return undefined;
    return { digest, size: info.size, read: (start) => this.#read(digest, start, info.size) };
  }

  async #look(): Promise<void> {
    const add = (digest: string, isDocument: boolean) =>
      this.#known.set(keyOf(digest), { digest, isDocument });
    const images = await this.#parts.images.list();
    if (this.#known.size > KNOWN_BLOBS_MAX) this.#known.clear();
    for (const { manifest, manifestDescriptor, names } of images) {
      for (const { digest } of [manifest.config, ...manifest.layers]) add(digest, false);
      add(manifestDescriptor.digest, true);
      for (const { repoDigest } of names) if (repoDigest) add(repoDigest, true);
    }
  }

  async *#read(digest: string, start: number, end: number): AsyncGenerator<Buffer> {
    const file = await this.#openWhole(digest);
    try {
      for (let at = start; at < end; ) {
        const piece = await pieceOf(file, at, end);
        at += piece.length;
        yield piece;
      }
    } finally {
      await file.close();
    }
  }

  /** Ends early if the download ends or stalls. */
  async *#follow(download: Download, start: number): AsyncGenerator<Buffer> {
    const { clock } = this.#parts;
    let file: FileHandle | undefined;
    try {
      for (let at = start; at < download.size; ) {
        if (download.end <= at) {
          if (download.isOver) return;
          if (!(await endsWithin(clock, STALL_TIMEOUT_MS, download.change()))) return;
          continue;
        }
        file ??= await this.#openPart(download.digest);
        const piece = await pieceOf(file, at, download.end);
        at += piece.length;
        yield piece;
      }
    } finally {
      await file?.close();
    }
  }

  async #openWhole(digest: string): Promise<FileHandle> {
    const root = await this.#contentRoot();
    return open(join(root, 'blobs', digest.replace(':', '/')));
  }

  /**
   * An ingest has a directory with its data and its ref. The data file keeps its inode on commit.
   */
  async #openPart(digest: string): Promise<FileHandle> {
    const ingest = join(await this.#contentRoot(), 'ingest');
    for (const directory of await readdir(ingest)) {
      const name = await readOrEmpty(join(ingest, directory, 'ref'));
      if (!name.endsWith(`/layer-${digest}`)) continue;
      const file = await open(join(ingest, directory, 'data')).catch(() => undefined);
      if (file) return file;
    }
    return this.#openWhole(digest);
  }

  #contentRoot(): Promise<string> {
    this.#root ??= this.#askForRoot();
    this.#root.catch(() => {
      this.#root = undefined;
    });
    return this.#root;
  }

  async #askForRoot(): Promise<string> {
    const { client } = this.#parts;
    const request = PluginsRequest.fromPartial({ filters: ['type==io.containerd.content.v1'] });
    const { plugins } = await client.call(client.introspection.plugins, request);
    const root = plugins[0]?.exports['root'];
    if (root) return root;
    throw new Error('containerd did not report its content store directory');
  }
}

/** Throws on a premature end of file. */
async function pieceOf(file: FileHandle, start: number, end: number): Promise<Buffer> {
  const length = Math.min(PIECE_BYTES, end - start);
  const { buffer, bytesRead } = await file.read(Buffer.allocUnsafe(length), 0, length, start);
  if (bytesRead === 0) throw new Error('unexpected end of file');
  return buffer.subarray(0, bytesRead);
}
