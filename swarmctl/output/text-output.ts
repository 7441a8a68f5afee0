import { CONTROL, escapeLine } from '../../common/base/escape.ts';

export { escapeLine };

/** Select Graphic Rendition: colours and bold. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: the sequence starts with ESC
const STYLE = /\x1b\[[\d;]*m/g;
const STYLE_OR_CONTROL = new RegExp(`${STYLE.source}|${CONTROL.source}`, 'g');
const LAYOUT = ['\n', '\t'];

/** A standard stream. A terminal has a size, and emits `resize`. */
export interface Output extends NodeJS.WritableStream {
  readonly isTTY?: boolean;
  readonly columns?: number;
  readonly rows?: number;
}

/**
 * Standard output or error for text. Registries, nodes and other users choose much of that text, so
 * control characters other than line feed and tab are printed as `\uXXXX`, which keeps JSON valid.
 */
export class TextOutput {
  readonly #open: () => Output;
  readonly #allowed = new Set<string>(LAYOUT);

  constructor(open: () => Output) {
    this.#open = open;
  }

  /** Lets through the colours in `template`, which the user wrote. */
  allowStylesOf(template: string): void {
    for (const style of template.match(STYLE) ?? []) this.#allowed.add(style);
  }

  /** Unescaped: only for containers' output, archives, and the CLI's own cursor movements. */
  get raw(): Output {
    return this.#open();
  }

  write(text: string): void {
    const shown = (match: string) => (this.#allowed.has(match) ? match : escapeLine(match));
    this.raw.write(text.replace(STYLE_OR_CONTROL, shown));
  }
}

/** `escapeLine` for a table cell. Colours are left for `TextOutput` to allow or escape. */
export function escapeCell(text: string): string {
  return text.replace(STYLE_OR_CONTROL, (match) => (match.length > 1 ? match : escapeLine(match)));
}

export function withoutStyles(text: string): string {
  return text.replace(STYLE, '');
}
