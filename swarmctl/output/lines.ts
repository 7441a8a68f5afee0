import { type Context, print } from './context.ts';
import { escapeLine } from './text-output.ts';

const DEFAULT_COLUMNS = 80;

/** On a terminal some lines that are rewritten; elsewhere each line whenever it changes. None when quiet. */
export class Lines {
  readonly #context: Context;
  readonly isQuiet: boolean;
  #shown: readonly string[] = [];

  constructor(context: Context, { quiet = false }: { quiet?: boolean } = {}) {
    this.#context = context;
    this.isQuiet = quiet;
  }

  /** Prints lines that stay, above those of the next `show`. */
  log(lines: readonly string[]): void {
    if (this.isQuiet) return;
    if (this.#context.isTerminal) this.show([]);
    for (const line of lines) print(this.#context, escapeLine(line));
  }

  show(given: readonly string[]): void {
    const lines = given.map(escapeLine);
    if (this.isQuiet || lines.join('\n') === this.#shown.join('\n')) return;
    const { isTerminal, out } = this.#context;
    if (isTerminal) {
      if (this.#shown.length > 0) out.raw.write(`\x1b[${this.#shown.length}A\r\x1b[J`);
      // One that is wrapped would be more than one to go back over.
      const columns = out.raw.columns || DEFAULT_COLUMNS;
      for (const line of lines) print(this.#context, line.slice(0, columns - 1));
    } else {
      for (const line of lines) if (!this.#shown.includes(line)) print(this.#context, line);
    }
    this.#shown = lines;
  }
}
