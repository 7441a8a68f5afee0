import { execFile } from 'node:child_process';
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';

const RUN_TIMEOUT_MS = 30_000;

/** An executable, by its path or its name on the PATH. */
export class Binary {
  readonly program: string;
  /** Where it was last found. Every container start checks it, and a PATH search is many stat(2) calls. */
  #path: string | undefined;

  constructor(program: string) {
    this.program = program;
  }

  /** Identifies the installed file; an upgrade changes the result. Undefined if there is none. */
  async identity(): Promise<string | undefined> {
    return (this.#path && (await fileIdentity(this.#path))) || this.#search();
  }

  /** Makes the next `identity` search the PATH, where an earlier directory may have the program by now. */
  forgetPath(): void {
    this.#path = undefined;
  }

  async #search(): Promise<string | undefined> {
    const program = this.program;
    const directories = (process.env['PATH'] ?? '').split(':').filter(Boolean);
    const paths = program.includes('/') ? [program] : directories.map((dir) => join(dir, program));
    for (const path of paths) {
      const identity = await fileIdentity(path);
      if (identity === undefined) continue;
      this.#path = path;
      return identity;
    }
    return undefined;
  }
}

/** Undefined unless `path` is an executable file. */
export async function fileIdentity(path: string): Promise<string | undefined> {
  const file = await stat(path, { bigint: true }).catch(() => undefined);
  if (!file?.isFile() || !(file.mode & 0o111n)) return undefined;
  return [file.dev, file.ino, file.size, file.mtimeNs].join(':');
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
