// Part of the CLI's launcher: the files of V8's code cache. Each has the chunks that one `import()` loaded.
// A line of JSON lists their names and lengths, and their sources and bytecode follow.
//
// V8 crashes on damaged bytecode, so a file has all that twice. Comparing the halves is several times
// faster than loading node:zlib for a checksum.
import { readdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

export interface CachedChunk {
  readonly source: Buffer;
  readonly bytecode: Buffer;
}

type Header = readonly (readonly [name: string, sourceBytes: number, bytecodeBytes: number])[];

/** Also matches the files of earlier releases, and temporary ones. */
const CACHE_FILE = /\.v\d+\.\d+\.\d+-\w+(\.\d+)?$/;
/** Several releases may be in use, so only its age tells that a file is obsolete. */
const AGE_MAX_MS = 30 * 24 * 3_600_000;

export function cachePath(directory: string, entry: string): string {
  return `${directory}/${entry}.${process.version}-${process.arch}`;
}

/** Undefined if the file is missing or damaged. */
export function readCache(path: string): Map<string, CachedChunk> | undefined {
  try {
    const file = readFileSync(path);
    const data = file.subarray(0, file.length >> 1);
    if (!data.equals(file.subarray(data.length))) return undefined;
    let end = data.indexOf('\n') + 1;
    const header: Header = JSON.parse(data.toString('latin1', 0, end));
    const take = (bytes: number) => {
      end += bytes;
      return data.subarray(end - bytes, end);
    };
    const chunks = new Map<string, CachedChunk>();
    for (const [name, source, bytecode] of header)
      chunks.set(name, { source: take(source), bytecode: take(bytecode) });
    return chunks;
  } catch {
    return undefined;
  }
}

export function writeCache(path: string, chunks: ReadonlyMap<string, CachedChunk>): void {
  const header: Header = Array.from(chunks, ([name, { source, bytecode }]) => {
    return [name, source.length, bytecode.length];
  });
  const parts = [...chunks.values()].flatMap(({ source, bytecode }) => [source, bytecode]);
  const data = Buffer.concat([Buffer.from(`${JSON.stringify(header)}\n`), ...parts]);
  const temporary = `${path}.${process.pid}`;
  try {
    removeOldFiles(dirname(path));
    writeFileSync(temporary, Buffer.concat([data, data]), { mode: 0o600 });
    renameSync(temporary, path);
  } catch {
    removeCache(temporary);
  }
}

export function removeCache(path: string): void {
  try {
    rmSync(path);
  } catch {
    // A full or read-only disk only costs the next command some time.
  }
}

function removeOldFiles(directory: string): void {
  for (const name of readdirSync(directory).filter((each) => CACHE_FILE.test(each))) {
    const path = join(directory, name);
    if (Date.now() - statSync(path).mtimeMs > AGE_MAX_MS) removeCache(path);
  }
}
