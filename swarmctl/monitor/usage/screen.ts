import type { Context } from '../../output/context.ts';
import { escapeLine } from '../../output/text-output.ts';

const ENTER = '\x1b[?1049h\x1b[?25l';
const LEAVE = '\x1b[?25h\x1b[?1049l';
const HOME = '\x1b[H';
const REVERSE = '\x1b[7m';
const PLAIN = '\x1b[m';

/** How a process ends that gets these: as if it had not listened. */
const EXIT_CODES = { SIGINT: 130, SIGHUP: 129, SIGTERM: 143 } as const;

export interface ScreenEvents {
  /** Every key but those that end it. */
  readonly onKey: (key: string) => void;
  readonly onResize: () => void;
  readonly onEnd: () => void;
}

/** Has the whole terminal until it is closed, and then leaves it as it was. */
export class Screen {
  readonly #context: Context;
  readonly #offs: (() => void)[] = [];

  constructor(context: Context, { onKey, onResize, onEnd }: ScreenEvents) {
    this.#context = context;
    const { input, signals, exit } = context;
    const out = context.out.raw;
    for (const [name, code] of Object.entries(EXIT_CODES)) {
      const listener = () => {
        exit.code = code;
        onEnd();
      };
      signals.on(name, listener);
      this.#offs.push(() => signals.off(name, listener));
    }
    out.on('resize', onResize);
    this.#offs.push(() => out.off('resize', onResize));
    if (input.isTTY) {
      const onData = (data: Buffer) => {
        for (const key of data.toString()) {
          // Ctrl-C, Ctrl-D
          if (['q', '\x03', '\x04'].includes(key)) onEnd();
          else onKey(key);
        }
      };
      input.setRawMode?.(true);
      input.on('data', onData);
      this.#offs.push(() => {
        input.off('data', onData).pause();
        input.setRawMode?.(false);
      });
    }
    out.write(ENTER);
  }

  get size(): { readonly columns: number; readonly rows: number } {
    const { columns, rows } = this.#context.out.raw;
    return { columns: columns || 80, rows: rows || 24 };
  }

  /** As many lines as there are rows, all as wide as the terminal: nothing of before is left. */
  draw(given: readonly string[], headerAt: number): void {
    const { env, out } = this.#context;
    const lines = given.map((line) => escapeLine(line).slice(0, line.length));
    const shown = env['NO_COLOR']
      ? lines
      : lines.map((line, i) => (i === headerAt ? `${REVERSE}${line}${PLAIN}` : line));
    out.raw.write(HOME + shown.join('\r\n'));
  }

  close(): void {
    for (const off of this.#offs) off();
    this.#context.out.raw.write(LEAVE);
  }
}
