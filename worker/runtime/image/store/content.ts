import { createHash } from 'node:crypto';
import { isSwarmError, SwarmError } from '../../../../common/base/errors.ts';
import {
  type Info,
  InfoRequest,
  UpdateRequest,
  WriteAction,
  WriteContentRequest,
  type WriteContentResponse,
} from '../../../../proto/gen/containerd/content.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { callMessage, isAlreadyExists, isNotFound, isRefused } from '../../containerd/errors.ts';
import { parseDocument, readDocument, sha256 } from './documents.ts';
import type { Descriptor } from './types.ts';

/** Below gRPC's limits, and large enough that the round trip for each does not matter. */
const CHUNK_BYTES = 1024 * 1024;

export interface WriteOptions {
  /**
   * Names the unfinished write, so that a later attempt resumes it. containerd locks a ref, so the caller
   * must wait for other writers. Without it the write has a ref of its own, and collides with none.
   */
  readonly ref?: string;
  /** Keeps the blob from the garbage collector, which may run at any time, until an image refers to it. */
  readonly lease: string;
  /** Unknown for a stream that is digested as it passes. */
  readonly expected?: Written;
  readonly labels?: Record<string, string>;
  readonly signal?: AbortSignal;
  /** Told up to which byte containerd has it. */
  readonly onWritten?: (end: number) => void;
}

/** Blobs by digest, in containerd's content store. */
export class ContentStore {
  readonly #client: ContainerdClient;
  #writeCount = 0;

  constructor(components: { client: ContainerdClient }) {
    this.#client = components.client;
  }

  async has(digest: string): Promise<boolean> {
    return (await this.size(digest)) !== undefined;
  }

  /** Keeps a blob from the garbage collector during `lease`. Resolves with its size, if it exists. */
  async hold(digest: string, lease: string): Promise<number | undefined> {
    await this.#addToLease(digest, lease);
    return this.size(digest);
  }

  async #addToLease(digest: string, lease: string): Promise<void> {
    const resource = { id: digest, type: 'content' };
    await this.#client.call(this.#client.leases.addResource, { id: lease, resource });
  }

  async size(digest: string): Promise<number | undefined> {
    return (await this.info(digest))?.size;
  }

  /** Undefined when there is no such blob. */
  async info(digest: string): Promise<Info | undefined> {
    try {
      const { content } = this.#client;
      const request = InfoRequest.fromPartial({ digest });
      const { info } = await this.#client.call(content.info, request);
      return info;
    } catch (error) {
      if (isNotFound(error)) return undefined;
      throw error;
    }
  }

  /** A manifest, config or index. Throws SWM_INVALID_ARGUMENT for a blob that is too large for one. */
  read(digest: string): Promise<Buffer> {
    return readDocument(this.stream(digest), digest);
  }

  async readJson<T>(digest: string): Promise<T> {
    return parseDocument(await this.read(digest), digest) as T;
  }

  /** The first `size` bytes of a blob; 0 means all. */
  async *stream(digest: string, size = 0): AsyncGenerator<Buffer> {
    const { content } = this.#client;
    const request = { digest, offset: 0, size };
    for await (const { data } of this.#client.stream(content.read, request)) {
      yield Buffer.from(data);
    }
  }

  /** Sets `labels` of a blob; an empty value removes the label. */
  async label(digest: string, labels: Record<string, string>): Promise<void> {
    const { content } = this.#client;
    const paths = Object.keys(labels).map((key) => `labels.${key}`);
    const request = UpdateRequest.fromPartial({ info: { digest, labels }, updateMask: paths });
    await this.#client.call(content.update, request);
  }

  /** Stores a document that is in memory. */
  async writeBuffer(
    data: Buffer,
    mediaType: string,
    init: { lease: string; labels?: Record<string, string> },
  ): Promise<Descriptor> {
    const digest = sha256(data);
    const expected = { digest, size: data.length };
    await this.write([data], { expected, ...init });
    return { mediaType, digest, size: data.length };
  }

  /**
   * Stores a stream. When `source` is a function it is asked to begin at the offset where an earlier
   * attempt under the same `ref` ended; anything else is written from the start. containerd checks
   * the digest when one is expected; else it is computed here. A blob that exists already is no error.
   * Throws SWM_INVALID_ARGUMENT for what is longer than expected or does not have the digest.
   */
  async write(source: Source, options: WriteOptions): Promise<Written> {
    // If another writer commits the blob first, containerd ends this write without leasing the blob.
    if (options.expected) await this.#addToLease(options.expected.digest, options.lease);
    return this.#write(source, options, typeof source === 'function');
  }

  async #write(source: Source, options: WriteOptions, resumes: boolean): Promise<Written> {
    const { expected, labels, lease, ref = `${lease}-${this.#writeCount++}` } = options;
    const writer = new Writer(this.#client, { ...options, ref });
    let result = expected;
    let start = 0;
    try {
      start = await writer.open();
      const isUsable = resumes && start <= (expected?.size ?? start);
      if (start > 0 && !isUsable) start = await writer.restart();
      result = await fill(writer, source, { start, options });
      await writer.commit(result);
      return result;
    } catch (error) {
      if (isAlreadyExists(error) && result) {
        if (labels) await this.label(result.digest, labels);
        return result;
      }
      if (options.ref && !isSwarmError(error, 'SWM_INVALID_ARGUMENT')) throw error;
      writer.close();
      await this.#abort(ref);
      // What an earlier attempt left may be the reason: now all of it is asked for.
      if (start > 0) return this.#write(source, options, false);
      throw error;
    } finally {
      writer.close();
    }
  }

  async #abort(ref: string): Promise<void> {
    const { content } = this.#client;
    await this.#client.call(content.abort, { ref }).catch(() => {});
  }
}

/** Writes what is missing from `start` on. */
async function fill(
  writer: Writer,
  source: Source,
  { start, options }: { start: number; options: WriteOptions },
): Promise<Written> {
  const { expected, onWritten, signal } = options;
  onWritten?.(start);
  // All of it may be there: whoever wrote it died before the commit.
  if (expected && start > 0 && start === expected.size) return expected;
  let at = start;
  const hash = createHash('sha256');
  for await (const chunk of inChunks(typeof source === 'function' ? source(start) : source)) {
    signal?.throwIfAborted();
    if (!expected) hash.update(chunk);
    else if (at + chunk.length > expected.size) {
      throw wrong(expected, `is longer than the ${expected.size} bytes declared by its image`);
    }
    at = await writer.append(chunk, at);
    onWritten?.(at);
  }
  if (!expected) return { digest: `sha256:${hash.digest('hex')}`, size: at };
  if (at === expected.size) return expected;
  const text = `ended after ${at} of ${expected.size} bytes`;
  // From here it never goes on.
  if (start > 0 && at === start) throw wrong(expected, text);
  throw new SwarmError('SWM_UNAVAILABLE', `${expected.digest} ${text}`);
}

function wrong({ digest }: { digest: string }, text: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', `${digest} ${text}`);
}

type Bytes = AsyncIterable<Uint8Array> | Iterable<Uint8Array>;
type Source = Bytes | ((offset: number) => Bytes);

interface Written {
  readonly digest: string;
  readonly size: number;
}

type WriterOptions = WriteOptions & { readonly ref: string };

/** One bidirectional Write call, in lock step: each message is answered before the next. */
class Writer {
  readonly #client: ContainerdClient;
  readonly #call;
  readonly #answers;
  readonly #options: WriterOptions;

  constructor(client: ContainerdClient, options: WriterOptions) {
    this.#client = client;
    this.#options = options;
    this.#call = client.duplex(client.content.write, options);
    // An error is thrown by the iterator; without a listener it would end the process as well.
    this.#call.on('error', () => {});
    this.#answers = this.#call[Symbol.asyncIterator]() as AsyncIterator<WriteContentResponse>;
  }

  open(): Promise<number> {
    return this.#send({ action: WriteAction.STAT });
  }

  /** Drops what an earlier attempt stored: a write at offset 0 truncates. */
  async restart(): Promise<number> {
    await this.#send({ action: WriteAction.WRITE, offset: 0 });
    return 0;
  }

  append(data: Buffer, offset: number): Promise<number> {
    return this.#send({ action: WriteAction.WRITE, offset, data });
  }

  async commit({ digest, size }: Written): Promise<void> {
    const { labels } = this.#options;
    const whole = { offset: size, total: size, expected: digest };
    try {
      await this.#send({ action: WriteAction.COMMIT, ...whole, ...(labels ? { labels } : {}) });
    } catch (error) {
      if (!isRefused(error)) throw error;
      throw wrong({ digest }, `failed verification: ${callMessage(error)}`);
    }
  }

  close(): void {
    this.#call.end();
    this.#call.cancel();
  }

  async #send(part: Parameters<typeof WriteContentRequest.fromPartial>[0]): Promise<number> {
    const { ref, expected } = this.#options;
    const whole = { ref, total: expected?.size ?? 0, expected: expected?.digest ?? '' };
    this.#call.write(WriteContentRequest.fromPartial({ ...whole, ...part }));
    const answer = await this.#client.awaiting(this.#answers.next());
    if (answer.done) throw new Error(`containerd closed the write of ${ref} prematurely`);
    return answer.value.offset;
  }
}

/**
 * What came before a failure is passed on too, for a later attempt to go on from. Each chunk is good until
 * the next one is asked for: to allocate them all would keep the garbage collector busy.
 */
async function* inChunks(source: Bytes): AsyncGenerator<Buffer> {
  const chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  let size = 0;
  try {
    for await (const piece of source) {
      for (let at = 0; at < piece.length; ) {
        const part = piece.subarray(at, at + CHUNK_BYTES - size);
        chunk.set(part, size);
        at += part.length;
        size += part.length;
        if (size < CHUNK_BYTES) continue;
        yield chunk;
        size = 0;
      }
    }
  } catch (error) {
    if (size > 0) yield chunk.subarray(0, size);
    throw error;
  }
  if (size > 0) yield chunk.subarray(0, size);
}
