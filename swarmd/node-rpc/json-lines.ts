/** In bytes. Events include their container's labels, so lines can be long. */
const LINE_MAX = 4 * 1024 * 1024;
const LINE_FEED = 0x0a;

/**
 * Parses newline-delimited JSON. Throws on invalid JSON or an overlong line. readline is unsuitable:
 * after its iterator ends it still re-emits input errors, which crash the process.
 */
export async function* jsonLines<T>(answer: AsyncIterable<Buffer>): AsyncGenerator<T> {
  let rest = Buffer.alloc(0);
  for await (const chunk of answer) {
    rest = Buffer.concat([rest, chunk]);
    const end = rest.lastIndexOf(LINE_FEED) + 1;
    yield* valuesIn<T>(rest.subarray(0, end));
    rest = rest.subarray(end);
    if (rest.length > LINE_MAX) throw new Error('a line of the response is too long');
  }
  yield* valuesIn<T>(rest);
}

function* valuesIn<T>(lines: Buffer): Generator<T> {
  for (const line of lines.toString().split('\n')) if (line.trim()) yield JSON.parse(line) as T;
}
