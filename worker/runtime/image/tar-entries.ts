import { Readable } from 'node:stream';
import { type ExtractEvents, extract } from 'tar-stream';
import { errorMessage, isSwarmError, SwarmError } from '../../../common/errors.ts';
import { ARCHIVE_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { decompressed } from './compression.ts';

type Entry = ExtractEvents['entry'][1];

const BLOCK_BYTES = 512;

/**
 * The entries of a tar, which may be compressed; each has to be read before the next. Throws
 * SWM_INVALID_ARGUMENT when it is no tar or ends too early.
 */
export async function* tarEntries(tar: AsyncIterable<Uint8Array>): AsyncGenerator<Entry> {
  let padding = 0;
  const whole = inBlocks(await decompressed(tar), (missing) => {
    padding = missing;
  });
  const source = Readable.from(whole, { objectMode: false });
  const entries = extract();
  source.once('error', (error) => entries.destroy(error));
  source.pipe(entries);
  let lastSize = 0;
  try {
    for await (const entry of entries) {
      const { name, linkname } = entry.header;
      const longest = Math.max(name.length, linkname?.length ?? 0);
      checkLimit(ARCHIVE_LIMITS.entryName, 'archive entry', longest);
      lastSize = entry.header.size ?? 0;
      yield entry;
    }
    if (padding > toBlock(lastSize)) throw new Error('Unexpected end of data');
  } catch (error) {
    if (isSwarmError(error)) throw error;
    // Whoever sends it may be gone, which says nothing of the archive.
    if (source.errored && !isBadGzip(source.errored)) throw error;
    throw notTar(errorMessage(error), error);
  }
}

/**
 * Fills up the last block, and tells by how much: the `docker build` of a Dockerfile outside of the context
 * ends with the last byte of the last file.
 */
async function* inBlocks(tar: AsyncIterable<Uint8Array>, onEnd: (missing: number) => void) {
  let received = 0;
  for await (const chunk of tar) {
    received += chunk.length;
    yield chunk;
  }
  const missing = toBlock(received);
  onEnd(missing);
  if (missing > 0) yield Buffer.alloc(missing);
}

const toBlock = (bytes: number): number => (BLOCK_BYTES - (bytes % BLOCK_BYTES)) % BLOCK_BYTES;

export function notTar(why: string, cause: unknown): SwarmError {
  const message = `the archive is damaged or is not a tar archive: ${why}`;
  return new SwarmError('SWM_INVALID_ARGUMENT', message, { cause });
}

const isBadGzip = ({ code = '' }: NodeJS.ErrnoException): boolean => code.startsWith('Z_');
