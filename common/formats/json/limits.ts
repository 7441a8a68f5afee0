import { abbreviate } from '../../base/abbreviate.ts';
import { REQUEST_LIMITS } from '../../limits/http.ts';
import { checkLimit, type Limit } from '../../limits/limit.ts';

type JsonLimits = Readonly<Record<'jsonDepth' | 'jsonKeys' | 'jsonValues', Limit>>;

const FIELD_LENGTH_MAX = 120;

const QUOTE = 0x22;
const COMMA = 0x2c;
const COLON = 0x3a;
const BACKSLASH = 0x5c;
const OPEN_ARRAY = 0x5b;
const CLOSE_ARRAY = 0x5d;
const OPEN_OBJECT = 0x7b;
const CLOSE_OBJECT = 0x7d;

/** An open object or array. */
interface Level {
  keys: number;
  /** The offset of the current key's opening quote; -1 in arrays. */
  keyAt: number;
}

/**
 * Throws SWM_INVALID_ARGUMENT for JSON that is too deep or too big to parse and convert without
 * blocking the event loop. One pass; syntax errors are left to the parser.
 */
export function checkJsonLimits(
  text: string,
  source: string,
  limits: JsonLimits = REQUEST_LIMITS,
): void {
  const { jsonDepth, jsonKeys, jsonValues } = limits;
  const open: Level[] = [];
  let depth = 0;
  let values = 0;
  let stringAt = -1;
  const size = { depth: 0, values: 0, keys: 0 };
  const field = { depth: source, values: source, keys: source };
  // The scan goes on after a limit is crossed, so that the error can state the full amount.
  const measure = (what: keyof typeof size, amount: number, max: number, levels: number) => {
    if (amount <= size[what]) return;
    if (amount === max + 1) field[what] = fieldName(text, source, open.slice(0, levels));
    size[what] = amount;
  };
  for (let at = 0; at < text.length; at++) {
    switch (text.charCodeAt(at)) {
      case QUOTE:
        stringAt = at;
        at = closingQuote(text, at);
        break;
      case OPEN_ARRAY:
      case OPEN_OBJECT:
        measure('depth', ++depth, jsonDepth.max, depth);
        measure('values', ++values, jsonValues.max, depth - 1);
        if (depth <= jsonDepth.max) open.push({ keys: 0, keyAt: -1 });
        break;
      case CLOSE_ARRAY:
      case CLOSE_OBJECT:
        if (depth <= jsonDepth.max) open.pop();
        depth = Math.max(depth - 1, 0);
        break;
      case COMMA:
        measure('values', ++values, jsonValues.max, depth - 1);
        break;
      case COLON: {
        const level = open[depth - 1];
        if (!level) break;
        level.keyAt = stringAt;
        measure('keys', ++level.keys, jsonKeys.max, depth - 1);
      }
    }
  }
  checkLimit(jsonDepth, field.depth, size.depth);
  checkLimit(jsonKeys, field.keys, size.keys);
  checkLimit(jsonValues, field.values, size.values);
}

export function closingQuote(text: string, opening: number): number {
  let at = opening + 1;
  for (; at < text.length; at++) {
    const char = text.charCodeAt(at);
    if (char === QUOTE) break;
    if (char === BACKSLASH) at++;
  }
  return at;
}

/** Such as `request body, EndpointSpec.Ports`. */
function fieldName(text: string, source: string, levels: readonly Level[]): string {
  const keys = levels
    .filter(({ keyAt }) => keyAt >= 0)
    .map(({ keyAt }) => text.slice(keyAt + 1, closingQuote(text, keyAt)));
  return keys.length > 0 ? `${source}, ${abbreviate(keys.join('.'), FIELD_LENGTH_MAX)}` : source;
}
