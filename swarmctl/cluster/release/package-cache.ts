import { createHash, randomUUID } from 'node:crypto';
import { createReadStream, createWriteStream } from 'node:fs';
import { mkdir, readdir, rename, rm, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { checkLimit } from '../../../common/limits/limit.ts';
import { RELEASE_LIMITS } from '../../../common/limits/release.ts';
import { cacheDirectory } from '../../base/cache-directory.ts';

export interface VerifiedFile {
  readonly path: string;
  readonly size: number;
  readonly sha256: string;
}

const RETENTION_MS = 30 * 86_400_000;

export async function verifyFile(path: string, sha256: string): Promise<VerifiedFile> {
  const stats = await stat(path);
  if (!stats.isFile()) throw new Error('not a regular file');
  checkLimit(RELEASE_LIMITS.package, 'size', stats.size);
  const hash = createHash('sha256');
  for await (const chunk of createReadStream(path)) hash.update(chunk);
  const found = hash.digest('hex');
  if (found === sha256) return { path, size: stats.size, sha256 };
  throw new Error(
    `checksum mismatch: the package is damaged or from another build (SHA-256 ${found}, expected ${sha256})`,
  );
}

/** Calls `download` unless the user's cache has an intact file with that digest. */
export async function cachedPackage(
  sha256: string,
  env: NodeJS.ProcessEnv,
  download: () => AsyncIterable<Buffer>,
): Promise<VerifiedFile> {
  const cache = cacheDirectory(env);
  if (!cache) throw new Error('no cache directory: set XDG_CACHE_HOME to a directory that you own');
  const directory = join(cache, 'packages');
  const path = join(directory, `${sha256}.deb`);
  const cached = await verifyFile(path, sha256).catch(() => undefined);
  if (cached) return cached;
  await mkdir(directory, { recursive: true });
  await evictExpired(directory);
  const partial = `${path}.${randomUUID()}`;
  try {
    await pipeline(limited(download()), createWriteStream(partial));
    const file = await verifyFile(partial, sha256);
    // Windows cannot replace a file that a concurrent command has downloaded and is reading.
    await rename(partial, path).catch(() => verifyFile(path, sha256));
    return { ...file, path };
  } finally {
    await rm(partial, { force: true });
  }
}

async function* limited(source: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
  let size = 0;
  for await (const chunk of source) {
    size += chunk.length;
    checkLimit(RELEASE_LIMITS.package, 'size', size);
    yield chunk;
  }
}

async function evictExpired(directory: string): Promise<void> {
  for (const name of await readdir(directory)) {
    const path = join(directory, name);
    const stats = await stat(path).catch(() => undefined);
    if (stats && Date.now() - stats.mtimeMs > RETENTION_MS) await rm(path).catch(() => {});
  }
}
