/** Groups a sorted list into runs of consecutive items, such as ranges of numbers. */
export function consecutiveRanges<T>(
  sorted: readonly T[],
  follows: (last: T, next: T) => boolean,
): T[][] {
  const runs: T[][] = [];
  for (const item of sorted) {
    const run = runs.at(-1);
    if (run && follows(run.at(-1) as T, item)) run.push(item);
    else runs.push([item]);
  }
  return runs;
}
