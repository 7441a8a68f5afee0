const LINE_FEED = 0x0a;

export interface JsonLinesOptions {
  /** Throws for a longer line, without waiting for its end. Default: no limit. */
  readonly maxLineBytes?: number;
  /** The same for the whole stream. */
  readonly maxBytes?: number;
  /** Default: `JSON.parse`. */
  readonly parse?: (line: string) => unknown;
}

/**
 * The values of a newline-delimited JSON stream. Avoids readline, which keeps re-emitting the errors
 * of its input after the loop has ended, and so crashes the process.
 */
export async function* readJsonLines<T>(
  source: AsyncIterable<Buffer>,
  { maxLineBytes = Infinity, maxBytes = Infinity, parse = JSON.parse }: JsonLinesOptions = {},
): AsyncGenerator<T> {
  // Joined once per line: joining them for each chunk would take quadratic time.
  const parts: Buffer[] = [];
  let lineBytes = 0;
  let bytes = 0;
  function* endLine(): Generator<T> {
    const line = Buffer.concat(parts.splice(0)).toString();
    lineBytes = 0;
    if (line.trim()) yield parse(line) as T;
  }

  for await (const chunk of source) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new Error(`a JSON stream exceeds ${maxBytes} bytes`);
    for (let start = 0; start < chunk.length; ) {
      const feed = chunk.indexOf(LINE_FEED, start);
      const end = feed < 0 ? chunk.length : feed;
      lineBytes += end - start;
      if (lineBytes > maxLineBytes) throw new Error(`a JSON line exceeds ${maxLineBytes} bytes`);
      parts.push(chunk.subarray(start, end));
      if (feed >= 0) yield* endLine();
      start = end + 1;
    }
  }
  yield* endLine();
}
