import { shortened, usageTable } from './layout.ts';
import type { Readings } from './readings.ts';
import { type Sort, sorted } from './rows.ts';
import { VIEWS, type ViewName } from './views.ts';

/** What is chosen by keys. */
export interface Choice {
  readonly view: ViewName;
  readonly sort: Sort;
}

const KEYS: Readonly<Record<string, Partial<Choice>>> = {
  n: { view: 'nodes' },
  s: { view: 'services' },
  t: { view: 'tasks' },
  c: { sort: 'cpu' },
  m: { sort: 'memory' },
  w: { sort: 'network' },
  d: { sort: 'disk' },
  a: { sort: 'name' },
};
const HELP = '[n]odes [s]ervices [t]asks  sort [c]pu [m]emory net[w]ork [d]isk n[a]me  [q]uit';

export function choose(choice: Choice, key: string): Choice {
  return { ...choice, ...KEYS[key] };
}

/** The lines of a terminal, all of them as wide as it is. */
export function renderScreen(
  readings: Readings,
  { view, sort }: Choice,
  { columns, rows: height }: { readonly columns: number; readonly rows: number },
): { readonly lines: string[]; readonly headerAt: number } {
  const all = sorted(VIEWS[view].rows(readings), sort);
  const away = unreachableNodes(readings).join('; ');
  const room = Math.max(0, height - (away ? 4 : 3));
  const rows = all.slice(0, room);
  const part = rows.length < all.length ? `, the first ${rows.length} of ${all.length}` : '';
  const table = usageTable(rows, VIEWS[view].columns, columns);
  const empty = Array<string>(room - rows.length).fill('');
  const title = `${view} by ${sort}${part}`;
  const lines = [title, ...table, ...empty, ...(away ? [shortened(away, columns)] : []), HELP];
  return { lines: lines.map((line) => line.slice(0, columns).padEnd(columns)), headerAt: 1 };
}

/** Why numbers are missing. */
export function unreachableNodes({ now }: Readings): string[] {
  return now.flatMap(({ error }) => (error === undefined ? [] : [error.replace(/\p{Cc}/gu, ' ')]));
}
