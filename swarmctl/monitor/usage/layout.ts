import { elide } from '../../../common/base/text.ts';
import type { UsageRow } from './rows.ts';
import type { UsageColumn } from './views.ts';

const GAP = 2;
const TEXT_MIN = 8;

/** A header and a line for each row, none longer than `width` unless names alone are. */
export function usageTable(
  rows: readonly UsageRow[],
  columns: readonly UsageColumn[],
  width: number,
): string[] {
  let shown = columns
    .filter(({ hidden }) => !hidden)
    .map(({ header, isSpare, isText, value }) => {
      const cells = [header, ...rows.map((row) => value(row).replace(/\p{Cc}/gu, ' '))];
      return { isSpare, isText, cells, width: Math.max(...cells.map(({ length }) => length)) };
    });
  const excess = () => shown.reduce((sum, column) => sum + column.width + GAP, -GAP) - width;
  while (excess() > 0) {
    const spare = shown.findLast(({ isSpare }) => isSpare);
    if (!spare) break;
    shown = shown.filter((column) => column !== spare);
  }
  while (excess() > 0) {
    const texts = shown.filter((column) => column.isText && column.width > TEXT_MIN);
    const widest = texts.sort((a, b) => b.width - a.width)[0];
    if (!widest) break;
    widest.width -= 1;
  }
  // Half a number would be a wrong one.
  while (excess() > 0 && shown.length > 1) shown.pop();
  return ['', ...rows].map((_, i) => {
    const cells = shown.map((column) => {
      const cell = column.cells[i] ?? '';
      return column.isText
        ? elide(cell, column.width).padEnd(column.width)
        : cell.padStart(column.width);
    });
    return cells.join(' '.repeat(GAP)).trimEnd();
  });
}
