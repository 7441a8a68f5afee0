// JSON that keeps the digits of 64-bit integers. Node.js 20 has neither `JSON.rawJSON` nor the source text
// in a reviver. A document without such an integer takes one pass.

import { exactInteger, isLargeInteger, roundingCount } from './large-integer.ts';
import { closingQuote } from './limits.ts';

const LONG_NUMBER = /[:,[]\s*-?\d{16}/;
/** 2^53 has 16 digits, and 2^64 has 20. */
const LONG_INTEGER = /^-?\d{16,20}$/;

/** `JSON.parse`, with integers as `exactInteger` makes them. */
export function parseJson<T = unknown>(text: string): T {
  const rounded: unknown = JSON.parse(text);
  const quoted = LONG_NUMBER.test(text) ? quoteLargeIntegers(text) : text;
  return (quoted === text ? rounded : restoreDigits(rounded, JSON.parse(quoted))) as T;
}

/** `JSON.stringify`, with all digits of large integers. */
export function stringifyJson(value: unknown, indent?: number): string {
  const before = roundingCount();
  const rounded = JSON.stringify(value, null, indent);
  if (roundingCount() === before) return rounded;
  // No string of the document can pass for a marked integer.
  let marker: string;
  do marker = `integer${Math.random().toString(36).slice(2)}:`;
  while (rounded.includes(marker));
  function mark(this: Record<string, unknown>, key: string, field: unknown): unknown {
    return isLargeInteger(this[key]) ? marker + String(this[key]) : field;
  }
  return JSON.stringify(value, mark, indent).replace(new RegExp(`"${marker}(-?\\d+)"`, 'g'), '$1');
}

/** `text` is valid JSON. */
function quoteLargeIntegers(text: string): string {
  const tokens = /"|-?\d[\d.eE+-]*/g;
  let quoted = '';
  let end = 0;
  for (let match = tokens.exec(text); match; match = tokens.exec(text)) {
    const [token] = match;
    if (token === '"') tokens.lastIndex = closingQuote(text, match.index) + 1;
    else if (LONG_INTEGER.test(token) && !Number.isSafeInteger(Number(token))) {
      quoted += `${text.slice(end, match.index)}"${token}"`;
      end = tokens.lastIndex;
    }
  }
  return end === 0 ? text : quoted + text.slice(end);
}

/** The two are parsed from one document, in which `quoted` has its large integers as strings. */
function restoreDigits(rounded: unknown, quoted: unknown): unknown {
  if (typeof rounded === 'number')
    return typeof quoted === 'string' ? exactInteger(quoted) : rounded;
  if (typeof rounded !== 'object' || rounded === null) return rounded;
  const [fields, digits] = [rounded as Record<string, unknown>, quoted as Record<string, unknown>];
  for (const key of Object.keys(fields)) fields[key] = restoreDigits(fields[key], digits[key]);
  return fields;
}
