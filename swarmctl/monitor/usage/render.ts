import { elide } from '../../../common/base/text.ts';
import { usageTable } from './layout.ts';
import type { Readings } from './readings.ts';
import { type Sort, sorted } from './rows.ts';
import { VIEWS, type ViewName } from './views.ts';

/** The view and sort order selected with the keyboard. */
export interface Selection {
  readonly view: ViewName;
  readonly sort: Sort;
}

const KEYS: Readonly<Record<string, Partial<Selection>>> = {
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

export function applyKey(selection: Selection, key: string): Selection {
  return { ...selection, ...KEYS[key] };
}

/** The lines of one frame, each as wide as the terminal. */
export function renderScreen(
  readings: Readings,
  { view, sort }: Selection,
  { columns, rows: height }: { readonly columns: number; readonly rows: number },
): { readonly lines: string[]; readonly headerAt: number } {
  const all = sorted(VIEWS[view].rows(readings), sort);
  const unreachable = unreachableNodes(readings).join('; ');
  const maxRows = Math.max(0, height - (unreachable ? 4 : 3));
  const rows = all.slice(0, maxRows);
  const part = rows.length < all.length ? `, the first ${rows.length} of ${all.length}` : '';
  const table = usageTable(rows, VIEWS[view].columns, columns);
  const empty = Array<string>(maxRows - rows.length).fill('');
  const title = `${view} by ${sort}${part}`;
  const lines = [
    title,
    ...table,
    ...empty,
    ...(unreachable ? [elide(unreachable, columns)] : []),
    HELP,
  ];
  return { lines: lines.map((line) => line.slice(0, columns).padEnd(columns)), headerAt: 1 };
}

/** Explains missing readings. */
export function unreachableNodes({ now }: Readings): string[] {
  return now.flatMap(({ error }) => (error === undefined ? [] : [error.replace(/\p{Cc}/gu, ' ')]));
}
