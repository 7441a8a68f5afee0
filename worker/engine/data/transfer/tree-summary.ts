import { createHash, type Hash } from 'node:crypto';
import type { OpenEntry } from '../../files/tree/entry.ts';
import { walk } from '../../files/tree/walk.ts';

/** Changes with every modification of a file, because users cannot set the ctime. */
export function stampOf({
  stats,
}: {
  stats: Pick<OpenEntry['stats'], 'ctimeNs' | 'ino' | 'size'>;
}): string {
  return `${stats.ino}:${stats.ctimeNs}:${stats.size}`;
}

export interface TreeSize {
  /** On disk: without holes, and hard links once. */
  readonly bytes: number;
  readonly files: number;
}

export interface TreeSummary extends TreeSize {
  /** Differs after any change in the tree. */
  readonly fingerprint: string;
  /** The latest ctime in the tree. */
  readonly changedAtMs: number;
}

/** Accumulates the summary of the entries of a walk. */
export class Tally {
  bytes = 0;
  files = 0;
  #changedAtMs = 0;
  readonly #hash: Hash = createHash('sha256');

  add(entry: OpenEntry): void {
    if (entry.type !== 'link') this.bytes += Number(entry.stats.blocks) * 512;
    if (entry.path !== '') this.files++;
    this.#changedAtMs = Math.max(this.#changedAtMs, Number(entry.stats.ctimeMs));
    this.#hash.update(`${entry.path}\0${stampOf(entry)}\0`);
  }

  summary(): TreeSummary {
    const fingerprint = this.#hash.digest('hex');
    return { bytes: this.bytes, files: this.files, fingerprint, changedAtMs: this.#changedAtMs };
  }
}

export function summarize(dir: string): TreeSummary {
  const tally = new Tally();
  for (const entry of walk(dir)) tally.add(entry);
  return tally.summary();
}
