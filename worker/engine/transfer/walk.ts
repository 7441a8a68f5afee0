import { createHash, type Hash } from 'node:crypto';
import { fstatSync, readdirSync } from 'node:fs';
import { HeldFile, unlessMissing } from '../../runtime/held-file.ts';
import { bytesOf, type OpenEntry, typeOf } from './entry.ts';

/**
 * Every file under `dir`, parents first, in the order of their names. Each is opened relative to its
 * parent's descriptor and no symlink is followed, so a container that renames things meanwhile cannot
 * lead the walk out of `dir`. An entry's descriptor is valid until the next one is requested.
 */
export function* walk(dir: string): Generator<OpenEntry> {
  yield* visit(HeldFile.at(dir), '', new Map());
}

function* visit(file: HeldFile, path: string, linked: Map<string, string>): Generator<OpenEntry> {
  try {
    const stats = fstatSync(file.fd, { bigint: true });
    const type = typeOf(stats);
    if (!type) return;
    const inode = type !== 'directory' && stats.nlink > 1n && `${stats.dev}:${stats.ino}`;
    const firstPath = inode ? linked.get(inode) : undefined;
    if (inode && !firstPath) linked.set(inode, path);
    yield { path, type: firstPath ? 'link' : type, file, stats, firstPath };
    if (type !== 'directory') return;
    const names = unlessMissing(() => readdirSync(file.path, 'latin1')) ?? [];
    for (const name of names.sort()) {
      const child = unlessMissing(() => file.hold(bytesOf(name)));
      if (child) yield* visit(child, path ? `${path}/${name}` : name, linked);
    }
  } finally {
    file.close();
  }
}

/** Changes with every modification of a file, because users cannot set the ctime. */
export function stampOf({ stats }: OpenEntry): string {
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
