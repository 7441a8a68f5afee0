import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

/**
 * The public API of a build is a set of entries: one line each, whose first word is its kind.
 * Every release has a file of them in this directory, written by `npm run check -- record-api`.
 */
const DIRECTORY = 'test/compat/api';

/** Kinds that need no daemon. */
const OFFLINE_KINDS = ['command', 'flag', 'option', 'export', 'error', 'name'];

export function writeEntries(commit: string, entries: Iterable<string>): void {
  writeFileSync(join(DIRECTORY, `${commit}.txt`), `${[...new Set(entries)].sort().join('\n')}\n`);
}

export function readEntries(commit: string): string[] {
  return readFileSync(join(DIRECTORY, `${commit}.txt`), 'utf8').match(/.+/g) ?? [];
}

export function isOffline(entry: string): boolean {
  return OFFLINE_KINDS.includes(entry.split(' ', 1)[0] as string);
}

/** The released entries that `current` lacks. A field that was null may now have any type. */
export function missingFrom(current: readonly string[], released: readonly string[]): string[] {
  const present = new Set(current.flatMap((entry) => [entry, entry.replace(/: \w+$/, ': null')]));
  return released.filter((entry) => !present.has(entry));
}

/** Map keys that differ between runs: IDs, digests and addresses. */
const GENERATED_KEY = /[0-9a-z]{25}|^\d+\.\d+\.\d+\.\d+/;
/** Their values depend on the cgroup version, the block devices or a health check in progress. */
const VARIABLE =
  /\.(blkio_stats\.\w+|memory_stats\.stats|Warnings|OomKillDisable|MemorySwappiness|ExecIDs)$/;
/** Present only with cgroup v1, or in events of the first election that not every run reports. */
const UNRELIABLE_KEY = /^(percpu_usage|max_usage|failcnt|(leader|reachability)\.(old|new))$/;

/** One entry for each field of a JSON value, such as `PREFIX .Spec.Ports[].Name: string`. */
export function fieldEntries(prefix: string, value: unknown, path = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => fieldEntries(prefix, item, `${path}[]`));
  if (typeof value !== 'object' || value === null) return [];
  return Object.entries(value).flatMap(([key, child]) => {
    const field = `${path}.${GENERATED_KEY.test(key) ? '*' : key}`;
    if (UNRELIABLE_KEY.test(key)) return [];
    if (VARIABLE.test(field)) return [`${prefix} ${field}: null`];
    return [`${prefix} ${field}: ${typeOf(child)}`, ...fieldEntries(prefix, child, field)];
  });
}

function typeOf(value: unknown): string {
  if (value === null) return 'null';
  return Array.isArray(value) ? 'array' : typeof value;
}
