import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { Readable, type Writable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { createGunzip } from 'node:zlib';
import { errorMessage, SwarmError } from '../../../../common/base/errors.ts';
import { errorCode } from '../../../../common/base/system-errors.ts';
import { notTar } from '../../../../common/formats/tar/format.ts';
import { atNormalPriority } from '../../../../common/system/process/priority.ts';
import { MediaType } from './types.ts';

type Format = 'tar' | 'gzip' | 'zstd' | 'bzip2' | 'xz';

const MAGIC: readonly (readonly [Format, readonly number[]])[] = [
  ['gzip', [0x1f, 0x8b]],
  ['zstd', [0x28, 0xb5, 0x2f, 0xfd]],
  ['bzip2', [0x42, 0x5a, 0x68]],
  ['xz', [0xfd, 0x37, 0x7a, 0x58, 0x5a]],
];

/** Each chunk is a round trip to libuv's pool. */
const GUNZIP_CHUNK_BYTES = 256 * 1024;

/** Enough for `formatOf`. */
export const HEAD_BYTES = 8;

/** Tells a stream's compression by its first bytes; everything without a known mark is a tar. */
export function formatOf(head: Uint8Array): Format {
  for (const [format, magic] of MAGIC) {
    if (magic.every((byte, index) => head[index] === byte)) return format;
  }
  return 'tar';
}

/** The media type under which containerd's diff service takes a layer of this compression. */
export function layerMediaType(format: Format): string {
  if (format === 'tar') return MediaType.ociLayer;
  if (format === 'gzip') return MediaType.ociLayerGzip;
  if (format === 'zstd') return MediaType.ociLayerZstd;
  throw new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `${format} compression is not supported for layers`,
    {
      hint: 'Decompress it, or compress it with gzip.',
    },
  );
}

/** The plain tar behind a stream that may be compressed. Throws SWM_INVALID_ARGUMENT. */
export async function decompressed(
  source: AsyncIterable<Uint8Array>,
): Promise<AsyncIterable<Uint8Array>> {
  const { head, whole } = await peek(source);
  const format = formatOf(head);
  if (format === 'tar') return whole;
  const input = Readable.from(whole, { objectMode: false });
  return format === 'gzip' ? gunzipped(input) : through(format, input);
}

async function* gunzipped(input: Readable): AsyncGenerator<Uint8Array> {
  const gunzip = createGunzip({ chunkSize: GUNZIP_CHUNK_BYTES });
  input.once('error', (error) => gunzip.destroy(error));
  try {
    yield* input.pipe(gunzip);
  } catch (error) {
    throw errorCode(error).startsWith('Z_') ? notTar(errorMessage(error), error) : error;
  }
}

/** The first bytes (8 or fewer), and the stream with them still at its start. */
export async function peek(
  source: AsyncIterable<Uint8Array>,
): Promise<{ head: Uint8Array; whole: AsyncIterable<Uint8Array> }> {
  const iterator = source[Symbol.asyncIterator]();
  const first: Uint8Array[] = [];
  let size = 0;
  while (size < HEAD_BYTES) {
    const next = await iterator.next();
    if (next.done) break;
    first.push(next.value);
    size += next.value.length;
  }
  async function* whole() {
    yield* first;
    yield* { [Symbol.asyncIterator]: () => iterator };
  }
  return { head: Buffer.concat(first), whole: whole() };
}

/** Node.js reads gzip alone; for each of the others there is a program of the same name. */
async function* through(program: Format, input: Readable): AsyncGenerator<Uint8Array> {
  const child = atNormalPriority(() => spawn(program, ['-dc']));
  let problem = '';
  child.stderr.setEncoding('utf8').on('data', (text: string) => {
    problem ||= text.trim();
  });
  const ended = Promise.all([once(child, 'close'), fed(child.stdin, input)]);
  // Awaited when all is read.
  ended.catch(() => {});
  try {
    yield* child.stdout;
    const [[code]] = await ended;
    if (code === 0) return;
    throw new SwarmError('SWM_INVALID_ARGUMENT', `the archive is damaged: ${problem}`);
  } catch (error) {
    if (errorCode(error) !== 'ENOENT') throw error;
    const message = `the archive is compressed with ${program}, which is not installed on this node`;
    const hint = `Install ${program}, or compress the archive with gzip.`;
    throw new SwarmError('SWM_FAILED_PRECONDITION', message, { hint });
  } finally {
    child.kill();
  }
}

/** A program that ends before its input says itself why. */
async function fed(stdin: Writable, input: Readable): Promise<void> {
  await pipeline(input, stdin).catch((error) => {
    if (errorCode(error) !== 'EPIPE') throw error;
  });
}
