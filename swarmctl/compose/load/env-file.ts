/** Compose's env files. Any line may hold a secret, so errors never quote one. */
import { LineCounter } from 'yaml';
import { interpolate, type Substitution } from './interpolate.ts';
import { errorAt, type Position, type SourceFile } from './tree.ts';

export interface EnvFile {
  readonly name: string;
  readonly text: string;
  /** Values are literal, as for `docker run --env-file`. */
  readonly isRaw?: boolean;
}

const BLANK = /\s+|#.*/y;
const NAME = /(?:export[ \t]+)?([\p{L}\p{N}_.[\]-]*)[^\S\n]*/uy;
const ESCAPES: Readonly<Record<string, string>> = {
  a: '\x07',
  b: '\b',
  f: '\f',
  n: '\n',
  r: '\r',
  t: '\t',
  v: '\v',
  $: '$$',
  '"': '"',
  '\\': '\\',
};

/** Adds the file's variables to `variables`. References see `scope` first, then `variables`. */
export function parseEnvFile(
  { name, text, isRaw }: EnvFile,
  variables: Map<string, string>,
  scope: Substitution,
): void {
  const file = sourceFile(name, text);
  const inner = { ...scope, lookup: (key: string) => scope.lookup(key) ?? variables.get(key) };
  scope.budget.spend('characters', text.length, { file, offset: 0 });
  for (let offset = 0; offset < text.length; ) {
    const blank = matchAt(BLANK, text, offset);
    if (blank) {
      offset = text[offset] === '#' ? lineEnd(text, offset) : offset + blank[0].length;
      continue;
    }
    const at = { file, offset };
    const entry = isRaw ? rawEntry(text, at) : dotenvEntry(text, at, inner);
    const value = entry.value ?? inner.lookup(entry.key);
    scope.budget.spend('values', 1, at);
    if (value !== undefined) variables.set(entry.key, value);
    offset = entry.end;
  }
}

interface Entry {
  readonly key: string;
  /** Absent for a name alone, which inherits its value. */
  readonly value?: string;
  readonly end: number;
}

function rawEntry(text: string, at: Position): Entry {
  const end = lineEnd(text, at.offset);
  const [, key, value] = /^([^=\s]+)(?:=(.*))?$/s.exec(text.slice(at.offset, end)) ?? [];
  if (key === undefined) throw errorAt(at, 'expected NAME=VALUE, without spaces in the name');
  return { key, value, end };
}

function dotenvEntry(text: string, at: Position, scope: Substitution): Entry {
  const [head = '', key = ''] = matchAt(NAME, text, at.offset) ?? [];
  const separator = at.offset + head.length;
  const next = text[separator] ?? '\n';
  if (key === '' || !'=:\n'.includes(next)) {
    const rule = 'a name has only letters, digits and "_.-[]"; quote a value of several lines';
    throw errorAt({ ...at, offset: separator }, `expected NAME=VALUE: ${rule}`);
  }
  if (next === '\n') return { key, end: separator };
  const start = separator + 1 + (matchAt(/[^\S\n]*/y, text, separator + 1)?.[0].length ?? 0);
  const valueAt = { ...at, offset: start };
  const quote = text[start];
  if (quote !== '"' && quote !== "'") {
    const end = lineEnd(text, start);
    const [bare = ''] = text.slice(start, end).split(' #', 1);
    return { key, value: interpolate(bare.trimEnd(), valueAt, scope), end };
  }
  let close = start + 1;
  while (close < text.length && text[close] !== quote) close += text[close] === '\\' ? 2 : 1;
  if (close >= text.length) throw errorAt(valueAt, `the value of ${key} has no closing ${quote}`);
  const quoted = text.slice(start + 1, close);
  const value =
    quote === '"'
      ? interpolate(expandEscapes(quoted), valueAt, scope)
      : quoted.replace(/\\./gs, (pair) => (pair === "\\'" ? "'" : pair));
  return { key, value, end: close + 1 };
}

function expandEscapes(text: string): string {
  return text.replace(/\\(?:0([0-3][0-7]{2})|(.))/gs, (whole, octal?: string, letter = '') =>
    octal ? String.fromCharCode(Number.parseInt(octal, 8)) : (ESCAPES[letter] ?? whole),
  );
}

function matchAt(sticky: RegExp, text: string, offset: number): RegExpExecArray | null {
  sticky.lastIndex = offset;
  return sticky.exec(text);
}

function lineEnd(text: string, offset: number): number {
  const end = text.indexOf('\n', offset);
  return end < 0 ? text.length : end;
}

function sourceFile(name: string, text: string): SourceFile {
  const lines = new LineCounter();
  for (let start = 0; start <= text.length; start = lineEnd(text, start) + 1) {
    lines.addNewLine(start);
  }
  return { name, lines };
}
