import { invalid, type SwarmError } from '../../base/errors.ts';

/** One instruction, with its continuation lines joined. */
export interface Instruction {
  /** Upper case. */
  readonly name: string;
  /** The leading `--name=value` words, unquoted. */
  readonly flags: readonly string[];
  /** The text after the flags, as written. */
  readonly argument: string;
  readonly hasHeredoc: boolean;
  /** Counted from 1; `endLine` includes continuation lines and heredocs. */
  readonly line: number;
  readonly endLine: number;
}

export interface Dockerfile {
  /** A backslash, unless the `escape` directive makes it a backtick. */
  readonly escape: string;
  readonly instructions: readonly Instruction[];
}

const BLANK_OR_COMMENT = /^\s*(#|$)/;
const TAKES_HEREDOCS = new Set(['ADD', 'COPY', 'RUN']);

/** Splits decoded text into instructions by Docker's rules. Throws SWM_INVALID_ARGUMENT. */
export function parseDockerfile(text: string): Dockerfile {
  const lines = text.split(/\r?\n/);
  const escapeChar = escapeDirective(lines);
  const heredocs = new Heredocs(lines);
  const instructions: Instruction[] = [];
  for (let next = 0; next < lines.length; ) {
    const line = next + 1;
    let joined = '';
    for (let isOpen = true; isOpen && next < lines.length; next++) {
      const part = lines[next] as string;
      if (BLANK_OR_COMMENT.test(part)) {
        isOpen = next >= line;
        continue;
      }
      const trimmed = part.trimEnd();
      isOpen = trimmed.endsWith(escapeChar) && trimmed.at(-2) !== escapeChar;
      joined += isOpen ? trimmed.slice(0, -1) : part;
    }
    if (joined.trim() === '') continue;
    const parts = splitInstruction(joined, escapeChar);
    const { name, argument } =
      parts.name === 'ONBUILD' ? splitInstruction(parts.argument, escapeChar) : parts;
    const takesHeredocs = TAKES_HEREDOCS.has(name) && !jsonList(argument);
    const endLine = takesHeredocs ? heredocs.skip(argument, next, line) : next;
    instructions.push({ ...parts, hasHeredoc: endLine > next, line, endLine });
    next = endLine;
  }
  return { escape: escapeChar, instructions };
}

/** The name, flags and argument of one logical line. */
export function splitInstruction(
  text: string,
  escapeChar: string,
): Pick<Instruction, 'name' | 'flags' | 'argument'> {
  const [, name = '', rest = ''] = /^(\S*)\s*(.*)$/s.exec(text.trim()) ?? [];
  const flags: string[] = [];
  let start = 0;
  for (const { word, end } of scanWords(rest, escapeChar)) {
    if (!word.startsWith('--')) break;
    start = end;
    if (word === '--') break;
    flags.push(unquote(word, escapeChar));
  }
  return { name: name.toUpperCase(), flags, argument: rest.slice(start).trim() };
}

/** The values of every `--name=value` among `flags`. */
export function flagValues(flags: readonly string[], name: string): string[] {
  const prefix = `--${name}=`;
  return flags.filter((flag) => flag.startsWith(prefix)).map((flag) => flag.slice(prefix.length));
}

/** Splits at whitespace outside quotes. Quotes and escapes stay in the words. */
export function splitWords(text: string, escapeChar: string): string[] {
  return Array.from(scanWords(text, escapeChar), ({ word }) => word);
}

/** The exec form of an argument, `["a", "b"]`; undefined for the shell form. */
export function jsonList(argument: string): string[] | undefined {
  if (!argument.startsWith('[')) return undefined;
  try {
    const list: unknown = JSON.parse(argument);
    const isStrings = Array.isArray(list) && list.every((item) => typeof item === 'string');
    return isStrings ? list : undefined;
  } catch {
    return undefined;
  }
}

export function dockerfileError(line: number, problem: string): SwarmError {
  return invalid(`Dockerfile line ${line}: ${problem}`);
}

/** Directives end at the first line that is not one; after that they are comments. */
function escapeDirective(lines: readonly string[]): string {
  for (const [index, line] of lines.entries()) {
    const [, key, value = ''] = /^#\s*(syntax|check|escape)\s*=(.+)$/i.exec(line.trim()) ?? [];
    if (key === undefined) break;
    if (key.toLowerCase() !== 'escape') continue;
    if (['\\', '`'].includes(value.trim())) return value.trim();
    throw dockerfileError(index + 1, 'the escape directive must be \\ or `');
  }
  return '\\';
}

function* scanWords(text: string, escapeChar: string): Generator<{ word: string; end: number }> {
  let start = 0;
  let quote = '';
  for (let at = 0; at < text.length; at++) {
    const char = text[at] as string;
    if (char === escapeChar && quote !== "'") at++;
    else if (quote) quote = char === quote ? '' : quote;
    else if (char === '"' || char === "'") quote = char;
    else if (char.trim() === '') {
      if (at > start) yield { word: text.slice(start, at), end: at };
      start = at + 1;
    }
  }
  if (start < text.length) yield { word: text.slice(start), end: text.length };
}

function unquote(word: string, escapeChar: string): string {
  let result = '';
  let quote = '';
  for (let at = 0; at < word.length; at++) {
    const char = word[at] as string;
    if (char === escapeChar) result += word[++at] ?? '';
    else if (char === quote) quote = '';
    else if (!quote && (char === '"' || char === "'")) quote = char;
    else result += char;
  }
  return result;
}

/** Finds where heredocs end. */
class Heredocs {
  readonly #lines: readonly string[];
  /** The last index of each line, so that a search for a missing terminator is not repeated. */
  #last: Map<string, number> | undefined;

  constructor(lines: readonly string[]) {
    this.#lines = lines;
  }

  /** The index of the line after the heredocs that `argument` opens, whose bodies begin at `start`. */
  skip(argument: string, start: number, line: number): number {
    if (!argument.includes('<<')) return start;
    const words = splitWords(argument, '\\');
    let next = start;
    for (const [index, word] of words.entries()) {
      const [, dash, attached] = /^\d*<<(-?)([^<]*)$/.exec(word) ?? [];
      if (attached === undefined) continue;
      const name = unquote(attached || (words[index + 1] ?? ''), '\\');
      const end = this.#terminator(name, next, dash === '-');
      if (end !== undefined) next = end + 1;
      // Anything else without a terminator is the shell's shift operator, as in `$((1 << 2))`.
      else if (/^[a-z_]\w*$/i.test(name) && attached)
        throw dockerfileError(
          line,
          `unterminated heredoc: no line is exactly ${name}, without spaces`,
        );
    }
    return next;
  }

  #terminator(name: string, start: number, stripsTabs: boolean): number | undefined {
    this.#last ??= new Map(
      this.#lines.flatMap((text, index): [string, number][] => [
        [`=${text}`, index],
        [`-${withoutTabs(text)}`, index],
      ]),
    );
    const last = this.#last.get(`${stripsTabs ? '-' : '='}${name}`) ?? -1;
    for (let at = start; name !== '' && at <= last; at++) {
      const text = this.#lines[at] as string;
      if ((stripsTabs ? withoutTabs(text) : text) === name) return at;
    }
    return undefined;
  }
}

const withoutTabs = (text: string): string => text.replace(/^\t+/, '');
