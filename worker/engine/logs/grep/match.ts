import { grepPattern } from '../../../../common/docker/logs/grep-pattern.ts';
import { withinPatternLimit } from '../../../../common/docker/user-pattern.ts';
import { decodeRecordAt, recordStarts } from '../../../runtime/io/log-format.ts';

export interface GrepRequest {
  readonly pattern: string;
  /** Whole records of a log file. */
  readonly records: Buffer;
}

/** Every record format stores these characters as they are, and none is special in a pattern. */
const PLAIN_TEXT = /^[\w ,:;=@#%!~/'-]+$/;

/** The offsets of the records whose line matches. Throws SWM_INVALID_ARGUMENT if that takes too long. */
export function matchingRecords({ pattern, records }: GrepRequest): number[] {
  if (PLAIN_TEXT.test(pattern) && !records.includes(pattern)) return [];
  const expression = grepPattern(pattern);
  const starts = recordStarts(records);
  const texts = starts.map((start) => {
    const line = decodeRecordAt(records, start);
    return line?.data.toString().replace(/\r?\n$/, '');
  });
  const matches = (text: string | undefined) => text !== undefined && expression.test(text);
  return withinPatternLimit('grep', () => starts.filter((_, index) => matches(texts[index])));
}
