import { randomUUID } from 'node:crypto';
import {
  closeSync,
  createReadStream,
  createWriteStream,
  existsSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFile,
  writeFileSync,
} from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { promisify } from 'node:util';
import { createGunzip, createGzip } from 'node:zlib';
import { errorCode, ignoringErrors } from '../../../common/base/system-errors.ts';

const GZIP = '.gz';
const TRUNCATED = '.truncated';
const append = promisify(writeFile);

/** Rotated files are named as in Docker: `path.1`, `path.2`, with `.gz` once compressed. */
export interface LogPaths {
  readonly path: string;
  /** Where release 0.1.0 wrote this log. Its files precede those at `path`, and expire first. */
  readonly formerPath?: string | undefined;
}

export const isCompressed = (name: string): boolean => name.endsWith(GZIP);

/** The existing files of a log, newest first. */
export function logFiles({ path, formerPath }: LogPaths): string[] {
  return [...filesAt(path), ...(formerPath ? filesAt(formerPath) : [])];
}

/** Frees `path` for a new file, and removes the oldest files beyond `maxFiles`. */
export function rotate(paths: LogPaths, maxFiles: number): void {
  const oldest = logFiles(paths).slice(maxFiles - 1);
  for (const name of oldest) remove(name);
  if (oldest.length > 0) markTruncated(paths);
  for (const [age, name] of [...filesAt(paths.path).entries()].reverse()) {
    renameSync(name, `${paths.path}.${age + 1}${isCompressed(name) ? GZIP : ''}`);
  }
}

/** Records that the start of the log was deleted. */
export function markTruncated({ path }: LogPaths): void {
  ignoringErrors(['ENOSPC', 'EDQUOT'], () => writeFileSync(join(dirname(path), TRUNCATED), ''));
}

export function isTruncated({ path }: LogPaths): boolean {
  return existsSync(join(dirname(path), TRUNCATED));
}

/** Gzips the newest rotated file that is still plain. `rotations` counts those made meanwhile. */
export async function compressRotated(path: string, rotations: () => number): Promise<void> {
  const temporary = `${path}.tmp`;
  try {
    const files = filesAt(path);
    const age = files.findIndex((name) => name !== path && !isCompressed(name));
    if (age < 0) return;
    const before = rotations();
    const input = createReadStream('', { fd: openSync(files[age] as string, 'r') });
    await pipeline(input, createGzip(), createWriteStream(temporary, { mode: 0o640 }));
    const name = filesAt(path)[age + rotations() - before];
    if (name === undefined) return rmSync(temporary);
    renameSync(temporary, `${name}${GZIP}`);
    rmSync(name);
  } catch {
    // On a full disk the file stays uncompressed, which readers handle.
    rmSync(temporary, { force: true });
  }
}

/** Closes `fd` and returns an unlinked file with its content, so that readers can seek. */
export async function decompressed(fd: number, name: string): Promise<number> {
  const input = createReadStream('', { fd });
  const temporary = join(dirname(name), `${randomUUID()}.tmp`);
  let plain: number | undefined;
  try {
    const output = openSync(temporary, 'wx+', 0o600);
    plain = output;
    rmSync(temporary);
    await pipeline(input, createGunzip({ chunkSize: 256 * 1024 }), async (chunks) => {
      for await (const chunk of chunks) await append(output, chunk);
    });
    return output;
  } catch (error) {
    // A damaged file costs its own lines, not those of newer files.
    if (plain !== undefined && errorCode(error)?.startsWith('Z_')) return plain;
    input.destroy();
    if (plain !== undefined) closeSync(plain);
    throw error;
  }
}

function remove(name: string): void {
  rmSync(name, { force: true });
  rmSync(`${name}${GZIP}`, { force: true });
}

function filesAt(path: string): string[] {
  const base = basename(path);
  const byAge = new Map<number, string>();
  for (const name of namesIn(dirname(path))) {
    const match = name.startsWith(base) && /^(?:\.(\d+)(\.gz)?)?$/.exec(name.slice(base.length));
    if (!match) continue;
    const age = Number(match[1] ?? 0);
    // A crash during compression leaves both; the plain file is certainly complete.
    if (!match[2] || !byAge.has(age)) byAge.set(age, `${path}${match[0]}`);
  }
  return [...byAge].sort(([a], [b]) => a - b).map(([, name]) => name);
}

function namesIn(dir: string): string[] {
  return ignoringErrors(['ENOENT'], () => readdirSync(dir)) ?? [];
}
