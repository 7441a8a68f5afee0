import type { Context } from '../../output/context.ts';
import { Lines } from '../../output/lines.ts';

const DEFAULT_ROWS = 24;

/** One status line per machine: redrawn on a terminal, and otherwise printed when it changes. */
export class Progress {
  readonly #lines: Lines;
  readonly #redraws: boolean;
  readonly #width: number;
  readonly #statuses: Map<string, string>;

  constructor(context: Context, names: readonly string[]) {
    // The cursor cannot return to lines that have scrolled off the screen.
    this.#redraws = context.isTerminal && names.length < (context.out.raw.rows || DEFAULT_ROWS);
    this.#lines = new Lines({ ...context, isTerminal: this.#redraws });
    this.#width = Math.max(...names.map((name) => name.length));
    this.#statuses = new Map(this.#redraws ? names.map((name) => [name, 'waiting']) : []);
  }

  /** `detail` changes often, like a percentage, so only a terminal shows it. */
  set(name: string, status: string, detail = ''): void {
    this.#statuses.set(name, this.#redraws && detail ? `${status} ${detail}` : status);
    this.#lines.show(
      [...this.#statuses].map(([key, text]) => `${key.padEnd(this.#width)}  ${text}`),
    );
  }
}
