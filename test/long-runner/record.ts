import { mkdirSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { isKernelSkip } from '../support/skips.ts';
import type { Result } from '../support/summary.ts';

const MAX_AGE_MS = 30 * 86_400_000;

/** Whether the results of one file show that all of it passed, as far as this kernel can run it. */
export function passedWhole(results: readonly Result[]): boolean {
  const hasEnded = results.some(({ kind }) => kind === 'file');
  const hasTests = results.some(
    ({ kind, name }) => kind !== 'file' && !/\.test\.[jt]s$/.test(name),
  );
  const isGood = (result: Result) => result.outcome === 'passed' || isKernelSkip(result);
  return hasEnded && hasTests && results.every(isGood);
}

/**
 * The test files that have passed. Each key has its own file, which holds the test's name: concurrent
 * runs need no lock, and a write that is cut short affects no other entry.
 */
export class PassRecord {
  readonly #directory: string;

  constructor(directory: string) {
    this.#directory = directory;
  }

  has(key: string, file: string): boolean {
    try {
      return readFileSync(join(this.#directory, key), 'utf8') === `${file}\n`;
    } catch {
      return false;
    }
  }

  add(key: string, file: string): void {
    mkdirSync(this.#directory, { recursive: true });
    this.delete(key);
    writeFileSync(join(this.#directory, key), `${file}\n`);
    this.#expire();
  }

  delete(key: string): void {
    rmSync(join(this.#directory, key), { force: true, recursive: true });
  }

  #expire(): void {
    for (const key of readdirSync(this.#directory)) {
      const stat = statSync(join(this.#directory, key), { throwIfNoEntry: false });
      if (stat && Date.now() - stat.mtimeMs > MAX_AGE_MS) this.delete(key);
    }
  }
}
