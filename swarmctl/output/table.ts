import { escapeCell } from './text-output.ts';

const MIN_WIDTH = 10;
const GAP = 3;

/** Columns as Docker prints them: no lines, three spaces between, each at least ten wide. */
export function renderTable(
  header: readonly string[],
  rows: readonly (readonly string[])[],
): string {
  const lines = [header, ...rows].map((row) =>
    row.map((cell) => escapeCell(cell.replace(/\s*\n\s*/g, ' '))),
  );
  const widths: number[] = [];
  for (const line of lines) {
    for (const [i, cell] of line.entries()) {
      widths[i] = Math.max(widths[i] ?? MIN_WIDTH, widthOf(cell) + GAP);
    }
  }
  const pad = (cell: string, i: number) => cell + ' '.repeat((widths[i] ?? 0) - widthOf(cell));
  return lines.map((line) => line.map(pad).join('').trimEnd()).join('\n');
}

function widthOf(text: string): number {
  return /[^ -~]/.test(text) ? unicodeWidthOf(text) : text.length;
}

/** Kept apart from ASCII, because compiling these Unicode classes takes milliseconds. */
function unicodeWidthOf(text: string): number {
  const doubleWidth =
    /[\p{Script=Han}\p{Script=Hiragana}\p{Script=Katakana}\p{Script=Hangul}\p{Emoji_Presentation}]/gu;
  const letters = text.replace(/\p{M}/gu, '');
  return [...letters].length + (letters.match(doubleWidth)?.length ?? 0);
}
