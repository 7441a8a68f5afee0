const LINE_FEED = 0x0a;

export interface JsonLinesOptions {
  /** Throws once this many bytes are buffered without a line feed. Default: no limit. */
  readonly maxLineBytes?: number;
  /** Default: `JSON.parse`. */
  readonly parse?: (line: string) => unknown;
}

/**
 * The values of a newline-delimited JSON stream. Avoids readline, which keeps re-emitting the errors
 * of its input after the loop has ended, and so crashes the process.
 */
export async function* readJsonLines<T>(
  source: AsyncIterable<Buffer>,
  { maxLineBytes = Number.POSITIVE_INFINITY, parse = JSON.parse }: JsonLinesOptions = {},
): AsyncGenerator<T> {
  function* valuesIn(lines: Buffer): Generator<T> {
    for (const line of lines.toString().split('\n')) if (line.trim()) yield parse(line) as T;
  }

  let rest = Buffer.alloc(0);
  for await (const chunk of source) {
    rest = Buffer.concat([rest, chunk]);
    const end = rest.lastIndexOf(LINE_FEED) + 1;
    yield* valuesIn(rest.subarray(0, end));
    rest = rest.subarray(end);
    if (rest.length > maxLineBytes) throw new Error(`a JSON line exceeds ${maxLineBytes} bytes`);
  }
  yield* valuesIn(rest);
}
