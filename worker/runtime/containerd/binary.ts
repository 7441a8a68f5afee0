import { execFile } from 'node:child_process';
import { type BigIntStats, statSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';

const RUN_TIMEOUT_MS = 30_000;

/**
 * Identifies the executable that `program`, a path or a name on the PATH, refers to now. An upgrade
 * changes the result. Undefined if there is no such file.
 */
export function binaryIdentity(program: string): string | undefined {
  const directories = (process.env['PATH'] ?? '').split(':').filter(Boolean);
  const paths = program.includes('/') ? [program] : directories.map((dir) => join(dir, program));
  for (const path of paths) {
    const file = statOf(path);
    if (file?.isFile() && file.mode & 0o111n) {
      return [file.dev, file.ino, file.size, file.mtimeNs].join(':');
    }
  }
  return undefined;
}

/** Synchronous: every container start walks the PATH, and the thread pool costs more than the call. */
function statOf(path: string): BigIntStats | undefined {
  try {
    return statSync(path, { bigint: true, throwIfNoEntry: false });
  } catch {
    return undefined;
  }
}

/** Runs `PROGRAM --version`. Rejects if the program fails. */
export async function binaryVersion(program: string): Promise<string> {
  const { stdout } = await promisify(execFile)(program, ['--version'], { timeout: RUN_TIMEOUT_MS });
  return versionIn(stdout);
}

/** The first version number in `text`, without a leading "v"; '' if there is none. */
export function versionIn(text: string): string {
  return /\d+\.\d+\.\d+\S*/.exec(text)?.[0] ?? '';
}
