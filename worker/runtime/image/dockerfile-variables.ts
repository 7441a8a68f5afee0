import { abbreviate } from '../../../common/base/abbreviate.ts';
import { invalid, type SwarmError } from '../../../common/base/errors.ts';
import { splitWords } from '../../../common/docker/dockerfile/parser.ts';
import { withinPatternLimit } from '../../../common/docker/user-pattern.ts';
import { REQUEST_LIMITS } from '../../../common/limits/http.ts';
import { BUILD_LIMITS } from '../../../common/limits/image.ts';
import { checkLimit } from '../../../common/limits/limit.ts';

const NAME = /\d+|[@*#?$!-]|[\p{L}\p{Nd}_]+/uy;
const OPERATOR = /:?[-+?]|##?|%%?|\/\/?/y;
const SHOWN_CHARACTERS = 100;

/** A position in the word that is being expanded. */
interface Cursor {
  readonly text: string;
  at: number;
  depth: number;
}

/** The variables of a Dockerfile, and Docker's expansion of words with them. */
export class Variables {
  readonly #values: Map<string, string>;
  readonly #escape: string;
  /** Limited in all, since each `ARG a=$a$a` doubles a value. */
  #expanded = 0;

  constructor(values: Iterable<readonly [string, string]>, escapeChar = '\\') {
    this.#values = new Map(values);
    this.#escape = escapeChar;
  }

  get(name: string): string | undefined {
    return this.#values.get(name);
  }

  set(name: string, value: string): void {
    this.#values.set(name, value);
  }

  /** Removes quotes and escapes, and substitutes variables. Throws SWM_INVALID_ARGUMENT. */
  expand(text: string): string {
    return this.#until({ text, at: 0, depth: 0 }, '');
  }

  /**
   * The expanded pairs of ENV or LABEL: `a=b "c d"=e`, or `a b c` for the one pair a, "b c". No pair
   * sees the values of the others. Throws SWM_INVALID_ARGUMENT.
   */
  pairs(instruction: string, argument: string): [string, string][] {
    const words = splitWords(argument, this.#escape);
    const isOldForm = !words[0]?.includes('=');
    return (isOldForm ? [argument] : words).map((word) => {
      const [, name, value = ''] =
        (isOldForm ? /^(\S+)\s+(.*)$/s : /^(.*?)=(.*)$/s).exec(word) ?? [];
      if (name === '') throw invalid(`${instruction} names can not be blank`);
      if (name !== undefined) return [this.expand(name), this.expand(value)];
      throw invalid(
        isOldForm
          ? `${instruction} must have two arguments`
          : `can't find = in "${abbreviate(word, SHOWN_CHARACTERS)}": ${instruction} takes name=value`,
      );
    });
  }

  /** Reads past `stop`, or to the end if that is ''. A pattern keeps its escapes. */
  #until(cursor: Cursor, stop: string, isPattern = false): string {
    const { text } = cursor;
    let result = '';
    while (cursor.at < text.length) {
      const char = text[cursor.at++] as string;
      if (char === stop) return result;
      if (char === '$') result += this.#variable(cursor);
      else if (char === "'") result += singleQuoted(cursor);
      else if (char === '"') result += this.#doubleQuoted(cursor);
      else if (char !== this.#escape) result += char;
      else result += (isPattern ? '\\' : '') + (text[cursor.at++] ?? '');
    }
    if (stop) throw failure(cursor, `missing '${stop}'`);
    return result;
  }

  #doubleQuoted(cursor: Cursor): string {
    const { text } = cursor;
    let result = '';
    while (cursor.at < text.length) {
      const char = text[cursor.at++] as string;
      if (char === '"') return result;
      const escapes = char === this.#escape && ['"', '$', char].includes(text[cursor.at] ?? '');
      if (escapes) result += text[cursor.at++];
      else result += char === '$' ? this.#variable(cursor) : char;
    }
    throw failure(cursor, 'missing closing double quote');
  }

  #variable(cursor: Cursor): string {
    const isBraced = cursor.text[cursor.at] === '{';
    if (isBraced) cursor.at++;
    const name = take(cursor, NAME);
    if (name === '' && !isBraced) return '$';
    if (name === '') throw failure(cursor, 'bad substitution');
    const value = isBraced ? this.#braced(cursor, name) : (this.get(name) ?? '');
    this.#expanded += value.length;
    checkLimit(BUILD_LIMITS.expansion, 'Dockerfile', this.#expanded);
    return value;
  }

  #braced(cursor: Cursor, name: string): string {
    const value = this.get(name);
    const operator = take(cursor, OPERATOR);
    if (operator === '') {
      if (cursor.text[cursor.at++] === '}') return value ?? '';
      throw failure(cursor, "missing '}', or an unsupported modifier");
    }
    checkLimit(BUILD_LIMITS.nesting, 'Dockerfile', ++cursor.depth);
    const replaces = operator.startsWith('/');
    const isPattern = replaces || /[#%]/.test(operator);
    const word = this.#until(cursor, replaces ? '/' : '}', isPattern);
    const replacement = replaces ? this.#until(cursor, '}') : '';
    cursor.depth--;
    if (isPattern) return substitute(value ?? '', operator, word, replacement);
    const isUnset = value === undefined || (value === '' && operator.startsWith(':'));
    if (operator.endsWith('+')) return isUnset ? '' : word;
    if (!isUnset) return value;
    if (operator.endsWith('-')) return word;
    throw failure(cursor, `${name}: ${word || 'is not allowed to be unset or empty'}`);
  }
}

/** `${a#p}`, `${a##p}`, `${a%p}`, `${a%%p}`, `${a/p/r}` and `${a//p/r}`. */
function substitute(value: string, operator: string, pattern: string, replacement: string): string {
  checkLimit(REQUEST_LIMITS.pattern, 'Dockerfile', pattern.length);
  const source = pattern.replace(/\\?./gsu, (token) => {
    if (token === '*') return operator === '#' ? '.*?' : '.*';
    if (token === '?') return '.';
    return `\\u{${[...token].at(-1)?.codePointAt(0)?.toString(16)}}`;
  });
  return withinPatternLimit('Dockerfile', () => {
    if (operator.startsWith('#')) return value.replace(new RegExp(`^${source}`, 'su'), '');
    if (operator.startsWith('%')) {
      const kept = operator === '%' ? '.*' : '.*?';
      return new RegExp(`^(${kept})${source}$`, 'su').exec(value)?.[1] ?? value;
    }
    let added = 0;
    return value.replace(new RegExp(source, operator === '//' ? 'gsu' : 'su'), () => {
      added += replacement.length;
      checkLimit(BUILD_LIMITS.expansion, 'Dockerfile', added);
      return replacement;
    });
  });
}

function singleQuoted(cursor: Cursor): string {
  const end = cursor.text.indexOf("'", cursor.at);
  if (end < 0) throw failure(cursor, 'missing closing single quote');
  const quoted = cursor.text.slice(cursor.at, end);
  cursor.at = end + 1;
  return quoted;
}

function take(cursor: Cursor, token: RegExp): string {
  token.lastIndex = cursor.at;
  const [found = ''] = token.exec(cursor.text) ?? [];
  cursor.at += found.length;
  return found;
}

function failure({ text }: Cursor, problem: string): SwarmError {
  return invalid(`failed to process "${abbreviate(text, SHOWN_CHARACTERS)}": ${problem}`);
}
