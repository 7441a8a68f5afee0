/** Delta debugging: removes ever smaller runs of items while `fails` holds, within `attempts` calls of it. */
export async function shrink<T>(
  items: readonly T[],
  fails: (candidate: readonly T[]) => Promise<boolean>,
  attempts: number,
): Promise<readonly T[]> {
  let shortest = items;
  let left = attempts;
  for (let size = Math.ceil(items.length / 2); size > 0; ) {
    const before = shortest.length;
    for (let end = before; end > 0 && left > 0; end -= size, left--) {
      const candidate = [...shortest.slice(0, Math.max(0, end - size)), ...shortest.slice(end)];
      if (await fails(candidate)) shortest = candidate;
    }
    if (size > 1 || shortest.length === before) size = Math.floor(size / 2);
  }
  return shortest;
}
