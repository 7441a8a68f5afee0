/** The names that contain any of the filters; all names if there is no filter. */
export function matching(names: readonly string[], filters: readonly string[]): string[] {
  const unmatched = filters.find((filter) => !names.some((name) => name.includes(filter)));
  if (unmatched !== undefined) throw new Error(`no test file has "${unmatched}" in its name`);
  return names.filter((name) => filters.length === 0 || filters.some((f) => name.includes(f)));
}

/** Starts at the item that `seed` picks, and wraps around. */
export function rotated<T>(items: readonly T[], seed: number): T[] {
  const first = seed % items.length;
  return [...items.slice(first), ...items.slice(0, first)];
}

interface Pool<T> {
  readonly concurrency: number;
  readonly mayStart: () => boolean;
  readonly run: (item: T) => Promise<void>;
}

/** Starts the items in order while `mayStart` holds, waits for them, and returns the others. */
export async function runPool<T>(items: readonly T[], pool: Pool<T>): Promise<T[]> {
  const queue = [...items];
  const work = async () => {
    while (queue.length > 0 && pool.mayStart()) await pool.run(queue.shift() as T);
  };
  await Promise.all(Array.from({ length: pool.concurrency }, work));
  return queue;
}
