import { errorMessage, invalid } from '../../base/errors.ts';
import { REQUEST_LIMITS } from '../../limits/http.ts';
import { checkLimit } from '../../limits/limit.ts';

const IGNORE_CASE = '(?i)';
/** JavaScript would read `[[:digit:]]` as a set of punctuation and letters. */
const POSIX_CLASSES = new Map([
  ['alnum', '0-9A-Za-z'],
  ['alpha', 'A-Za-z'],
  ['blank', ' \\t'],
  ['cntrl', '\\x00-\\x1f\\x7f'],
  ['digit', '0-9'],
  ['graph', '!-~'],
  ['lower', 'a-z'],
  ['print', ' -~'],
  ['punct', '!-/:-@\\[-`{-~'],
  ['space', '\\s'],
  ['upper', 'A-Z'],
  ['xdigit', '0-9A-Fa-f'],
]);

/** Parses the pattern of `--grep`, and does not run it. Throws SWM_INVALID_ARGUMENT. */
export function grepPattern(text: string): RegExp {
  checkLimit(REQUEST_LIMITS.pattern, 'grep', text.length);
  const ignoresCase = text.startsWith(IGNORE_CASE);
  const source = text
    .slice(ignoresCase ? IGNORE_CASE.length : 0)
    .replace(/\[:([a-z]+):\]/g, (all, name: string) => POSIX_CLASSES.get(name) ?? all)
    // A leading `.*` changes no result, and makes the search quadratic.
    .replace(/^\.\*\??(?![*+?{])/, '');
  try {
    return new RegExp(source, ignoresCase ? 'is' : 's');
  } catch (error) {
    throw invalid(
      `grep: "${text}" is not a regular expression: ${errorMessage(error).split(': ').at(-1)}`,
      'Put a backslash before each of ( ) [ ] { } * + ? . | ^ $ that is plain text.',
    );
  }
}
