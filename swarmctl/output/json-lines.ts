import { readJsonLines } from '../../common/async/json-lines.ts';
import { CliError } from '../base/cli-error.ts';

/** The JSON values of a stream that has one in each line. */
export function jsonLines<T>(source: AsyncIterable<Buffer>): AsyncGenerator<T> {
  return readJsonLines<T>(source, { parse });
}

function parse(line: string): unknown {
  try {
    return JSON.parse(line);
  } catch {
    throw new CliError(`the daemon sent invalid JSON: ${line.slice(0, 200)}`);
  }
}
