import { readJsonLines } from '../../common/async/json-lines.ts';

/** Generous, because a container's events carry its labels. */
const MAX_LINE_BYTES = 4 * 1024 * 1024;

/** The values of a node's newline-delimited JSON response. Throws on invalid JSON or an oversized line. */
export function jsonLines<T>(response: AsyncIterable<Buffer>): AsyncGenerator<T> {
  return readJsonLines<T>(response, { maxLineBytes: MAX_LINE_BYTES });
}
