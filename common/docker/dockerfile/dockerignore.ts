import { posix } from 'node:path';
import { errorMessage, invalid } from '../../base/errors.ts';
import { REQUEST_LIMITS } from '../../limits/http.ts';
import { checkLimit } from '../../limits/limit.ts';

interface Rule {
  /** Starts with `!`: it takes paths back in. */
  readonly isException: boolean;
  readonly pattern: string;
  readonly matcher: RegExp;
}

const WILDCARD = /[*?[\]\\]/;
const TOKEN = /\*\*\/?|\[\^?(?:\\.|\[:\w+:\]|[^\]\\])+\]|\\?./gsu;
const POSIX_CLASSES: Readonly<Record<string, string>> = {
  '[:alnum:]': 'a-zA-Z0-9',
  '[:alpha:]': 'a-zA-Z',
  '[:digit:]': '0-9',
  '[:lower:]': 'a-z',
  '[:space:]': '\\t-\\r ',
  '[:upper:]': 'A-Z',
  '[:xdigit:]': '0-9a-fA-F',
};

/** The rules of a `.dockerignore`, matched as Docker does. Paths are relative to the build context. */
export class Dockerignore {
  readonly #rules: Rule[] = [];

  /** `text` is decoded. Throws SWM_INVALID_ARGUMENT with the line of a malformed pattern. */
  constructor(text: string) {
    for (const [index, line] of text.split('\n').entries()) {
      // An indented `#` starts a pattern.
      if (line.startsWith('#') || line.trim() === '') continue;
      // Compiling a regular expression cannot be interrupted.
      checkLimit(REQUEST_LIMITS.pattern, '.dockerignore', line.length);
      try {
        this.#rules.push(parseRule(line.trim()));
      } catch (error) {
        const cause = errorMessage(error).split(': ').at(-1)?.toLowerCase();
        const message = `line ${index + 1}: invalid pattern "${line.trim()}": ${cause}`;
        throw invalid(message);
      }
    }
  }

  /** The last rule that matches the path or one of its parents decides. */
  ignores(path: string): boolean {
    const candidates = path.split('/').map((_, at, parts) => parts.slice(0, at + 1).join('/'));
    const rule = this.#rules.findLast(({ matcher }) => candidates.some((one) => matcher.test(one)));
    return rule !== undefined && !rule.isException;
  }

  /** Whether an exception may match below `directory`; if not, an ignored one need not be read. */
  mayKeepBelow(directory: string): boolean {
    const prefix = `${directory}/`;
    return this.#rules.some(({ isException, pattern }) => {
      if (!isException) return false;
      const [literal = ''] = pattern.split(WILDCARD, 1);
      if (literal.startsWith(prefix)) return true;
      // Only `**` and a character class can stand for a separator.
      const reachesBelow = /\*\*|\[/.test(pattern) || depth(pattern) > depth(directory);
      return literal !== pattern && prefix.startsWith(literal) && reachesBelow;
    });
  }
}

const depth = (path: string): number => path.split('/').length;

function parseRule(line: string): Rule {
  const isException = line.startsWith('!');
  const written = isException ? line.slice(1).trim() : line;
  if (written === '') throw new Error('an exception needs a path');
  const pattern = posix
    .normalize(written)
    .replace(/^\/(?=.)|(?<=.)\/$/gs, '')
    .trim();
  return { isException, pattern, matcher: new RegExp(`^${sourceOf(pattern)}$`, 'su') };
}

function sourceOf(pattern: string): string {
  // Before plain text, a leading `**` also matches part of a name: `**.log` is any path with that end.
  const isSuffix = /^\*\*[^/]/.test(pattern) && !WILDCARD.test(pattern.slice(2));
  return pattern.replace(TOKEN, (token: string, at: number) => {
    if (token.startsWith('**')) {
      return isSuffix || at + token.length === pattern.length ? '.*' : '(?:.*/)?';
    }
    if (token === '*') return '[^/]*';
    if (token === '?') return '[^/]';
    if (token === '[') throw new Error('the character class is empty or not closed');
    if (token === '\\') throw new Error('it ends with an escape character');
    if (!token.startsWith('[')) return character(token);
    const members = token.slice(1, -1).replace(/\[:\w+:\]|\\?./gsu, (member) => {
      return (
        POSIX_CLASSES[member] ?? (member === '^' || member === '-' ? member : character(member))
      );
    });
    return `[${members}]`;
  });
}

/** Docker passes an escaped letter to its regular expression, so `\d` is a digit there too. */
function character(token: string): string {
  if (/^\\[a-z\d]$/i.test(token)) return token;
  return `\\u{${[...token].at(-1)?.codePointAt(0)?.toString(16)}}`;
}
