import type { IncomingMessage } from 'node:http';
import { pipeline, Readable } from 'node:stream';
import { json } from 'node:stream/consumers';
import { constants, createGzip } from 'node:zlib';
import { encodePages } from '../../common/docker/build/context-manifest.ts';
import { type MissingBlobs, PAGE_LIST } from '../../common/docker/build/inputs.ts';
import { fileEntry } from '../../common/formats/tar/writer.ts';
import { CliError } from '../base/cli-error.ts';
import { type ApiClient, ignoreNotFound, type Query } from '../client/client.ts';
import { type ContextSnapshot, type Member, memberOf, packMembers } from './context-snapshot.ts';

const SENDS_PER_BLOB = 3;

/** Brings build contexts into the cache of a node. */
export class ContextUpload {
  readonly #pages: string[] = [];
  readonly #blobs = new Map<string, Member>();

  /** Returns the digests of the context's pages. */
  add({ entries, members }: ContextSnapshot): string[] {
    const pages = encodePages(entries).map((page) => memberOf('', page));
    for (const blob of [...pages, ...members]) if (blob.digest) this.#blobs.set(blob.digest, blob);
    for (const { digest } of pages) this.#pages.push(digest);
    return pages.map(({ digest }) => digest);
  }

  /** Sends what the node lacks. Resolves with false if it has no such cache. Throws ContextChanged. */
  async send(api: ApiClient, compress: boolean): Promise<boolean> {
    const list = memberOf(PAGE_LIST, Buffer.from(this.#pages.map((page) => `${page}\n`).join('')));
    const sends = new Map<string, number>();
    for (let blobs: Member[] = []; ; ) {
      const tar = packMembers([list, ...blobs]);
      const answer = await postChunks(api, '/build/context', compress ? gzipped(tar) : tar).catch(
        ignoreNotFound,
      );
      if (!answer) return false;
      const { Missing } = (await json(answer)) as MissingBlobs;
      if (Missing.length === 0) return true;
      blobs = Missing.map((digest) => {
        const blob = this.#blobs.get(digest);
        const count = (sends.get(digest) ?? 0) + 1;
        sends.set(digest, count);
        if (!blob || count > SENDS_PER_BLOB) {
          throw new CliError(
            `${api.host} does not keep the build context. If it is a load balancer, connect to one node`,
          );
        }
        return {
          ...blob,
          entry: { ...fileEntry(digest, blob.entry.size), mtime: blob.entry.mtime },
        };
      });
    }
  }
}

type Chunks = Iterable<Buffer> | AsyncIterable<Buffer>;

export function gzipped(chunks: Chunks): Readable {
  const gzip = createGzip({ level: constants.Z_BEST_SPEED, chunkSize: 256 * 1024 });
  // An error of the source destroys `gzip`, and so reaches its reader.
  return pipeline(Readable.from(chunks, { objectMode: false }), gzip, () => {});
}

/** Rejects with the error of `chunks`, if that ended the request. */
export async function postChunks(
  api: ApiClient,
  path: string,
  chunks: Chunks,
  query?: Query,
  headers?: Record<string, string>,
): Promise<IncomingMessage> {
  const body = Readable.from(chunks, { objectMode: false });
  try {
    return await api.upload('POST', path, body, query, headers);
  } catch (error) {
    const cause = body.errored;
    body.on('error', () => {}).destroy();
    throw cause instanceof CliError ? cause : error;
  }
}
