/** Bytes. The labels of a container are in its events. */
const LINE_MAX = 4 * 1024 * 1024;
const LINE_FEED = 0x0a;

/**
 * The values in a node's answer that has one on each line. Throws for what is no JSON, or has no end. Not
 * by readline: once that is left, it still passes on the errors of its input, and they end the process.
 */
export async function* jsonLines<T>(answer: AsyncIterable<Buffer>): AsyncGenerator<T> {
  let rest = Buffer.alloc(0);
  for await (const chunk of answer) {
    rest = Buffer.concat([rest, chunk]);
    const end = rest.lastIndexOf(LINE_FEED) + 1;
    yield* valuesIn<T>(rest.subarray(0, end));
    rest = rest.subarray(end);
    if (rest.length > LINE_MAX) throw new Error('a line of the answer has no end');
  }
  yield* valuesIn<T>(rest);
}

function* valuesIn<T>(lines: Buffer): Generator<T> {
  for (const line of lines.toString().split('\n')) if (line.trim()) yield JSON.parse(line) as T;
}
