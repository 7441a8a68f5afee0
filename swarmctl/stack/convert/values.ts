import { createHash } from 'node:crypto';

export function nonEmpty<T extends object>(value: T | undefined): T | undefined {
  return value && Object.keys(value).length > 0 ? value : undefined;
}

/** A stable sort that does not depend on the locale. */
export function sortedBy<T>(items: readonly T[], key: (item: T) => string | number): T[] {
  return items.toSorted((a, b) => Number(key(a) > key(b)) - Number(key(a) < key(b)));
}

/** Leaves space for the version suffix within the 64 characters of a config name. */
const READABLE_LENGTH = 40;

/** A valid object name for a path: readable, and unique through a hash. */
export function nameForPath(stack: string, path: string): string {
  const slug = path.replace(/[^a-z0-9]+/gi, '-').replace(/^-|-$/g, '');
  const hash = createHash('sha256').update(`${stack}/${path}`).digest('hex').slice(0, 8);
  return `${`${stack}_${slug}`.slice(0, READABLE_LENGTH)}-${hash}`;
}
