import { stringifyJson } from '../../../common/formats/json/exact.ts';
import type { OciProcess, OciSpec } from './types.ts';

/** 2^64 - 1, which no number of JavaScript is; what it makes of it is written with zeros at the end. */
const UNLIMITED = '18446744073709551615';
const NO_LIMIT = /"(soft|hard)":(-1|18446744073709552000)(?=[,}])/g;

/** As runc reads it: -1 for "no limit" is a number of 64 bits without sign there. */
export function specJson(part: OciSpec | OciProcess): Buffer {
  // Inside of a string, there would be a backslash before the second quote.
  return Buffer.from(stringifyJson(part).replace(NO_LIMIT, `"$1":${UNLIMITED}`));
}
