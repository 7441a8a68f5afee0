import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';

/**
 * The daemon's PID in the run directory. The file outlives the daemon, as its containers do: only a
 * host shutdown removes it.
 */
export class PidFile {
  readonly #path: string;

  constructor(runDir: string) {
    this.#path = join(runDir, 'swarmd.pid');
  }

  write(): Promise<void> {
    return writeFile(this.#path, `${process.pid}\n`);
  }

  remove(): Promise<void> {
    return rm(this.#path, { force: true });
  }

  /** Undefined if there is no file. */
  async read(): Promise<number | undefined> {
    const text = await readFile(this.#path, 'utf8').catch(() => undefined);
    return text === undefined ? undefined : Number.parseInt(text, 10);
  }
}

/** False for a zombie, and for another program that has been given the PID since. */
export async function isDaemon(pid: number): Promise<boolean> {
  const stat = await readFile(`/proc/${pid}/stat`, 'utf8').catch(() => '');
  return pid !== process.pid && /^\d+ \(swarmd\) [^Z]/.test(stat);
}
