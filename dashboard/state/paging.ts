// Filtering and paging of lists, which bound the size of the DOM.

const PAGE_SIZE = 50;

export interface Page<T> {
  readonly rows: readonly T[];
  /** From 0; the last page if the requested one no longer exists. */
  readonly index: number;
  readonly count: number;
}

/** The rows whose text contains every word of `query`, in any case. */
export function filterRows<T>(
  rows: readonly T[],
  query: string,
  textOf: (row: T) => string,
): readonly T[] {
  const words = query.toLowerCase().split(/\s+/).filter(Boolean);
  if (words.length === 0) return rows;
  return rows.filter((row) => {
    const text = textOf(row).toLowerCase();
    return words.every((word) => text.includes(word));
  });
}

export function pageOf<T>(rows: readonly T[], wanted: number, size = PAGE_SIZE): Page<T> {
  const count = Math.max(1, Math.ceil(rows.length / size));
  const index = Math.min(wanted, count - 1);
  return { rows: rows.slice(index * size, (index + 1) * size), index, count };
}
