/** Whether `test:long` runs the file, instead of `npm test`. */
export function isLongTest(path: string): boolean {
  return /(\be2e\/long\/[^/]+|\.long)\.test\.ts$/.test(path);
}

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
  /** At most one such item runs at a time; later items overtake those that wait. */
  readonly isSerial?: ((item: T) => boolean) | undefined;
  readonly run: (item: T) => Promise<void>;
}

/** Starts the items in order while `mayStart` holds, waits for them, and returns the others. */
export async function runPool<T>(items: readonly T[], pool: Pool<T>): Promise<T[]> {
  const queue = [...items];
  const serial = new Set(items.filter((item) => pool.isSerial?.(item)));
  let isSerialRunning = false;
  const work = async () => {
    for (;;) {
      const index = queue.findIndex((item) => !(isSerialRunning && serial.has(item)));
      if (index < 0 || !pool.mayStart()) return;
      const item = queue.splice(index, 1)[0] as T;
      if (serial.has(item)) isSerialRunning = true;
      await pool.run(item);
      if (serial.has(item)) isSerialRunning = false;
    }
  };
  await Promise.all(Array.from({ length: pool.concurrency }, work));
  return queue;
}
