export interface ShellWords {
  readonly words: string[];
  /** The unquoted shell operator at which splitting stopped. */
  readonly operator?: string;
}

const ESCAPES: Readonly<Record<string, string>> = { n: '\n', t: '\t' };

/**
 * Splits a `command` string as Compose does, which is not quite as a shell does: a backslash also
 * escapes inside double quotes, and an operator ends the command. Undefined for unbalanced quotes or
 * parentheses.
 */
export function shellWords(text: string): ShellWords | undefined {
  const words: string[] = [];
  let word: string | undefined;
  /** The character that ends the open quote or substitution. */
  let closer = '';
  let operator: string | undefined;
  for (let i = 0; i < text.length && !operator; i++) {
    const char = text[i] as string;
    const isQuoted = closer === '"' || closer === "'";
    let literal = char;
    if (char === '\\' && closer !== "'") {
      if (++i === text.length) return undefined;
      literal = ESCAPES[text[i] as string] ?? (text[i] as string);
    } else if (char === closer) {
      if (isQuoted) literal = '';
      closer = '';
    } else if (closer === '') {
      if (' \t\r\n'.includes(char)) {
        if (word !== undefined) words.push(word);
        word = undefined;
        continue;
      }
      if (';&|<>'.includes(char)) {
        // The 2 of `2>file` belongs to the redirection.
        if (char === '>' && /^\d/.test(word ?? '')) word = undefined;
        operator = char;
        continue;
      }
      if (char === ')' || (char === '(' && text[i - 1] !== '$')) return undefined;
      if (char === '"' || char === "'") [closer, literal] = [char, ''];
      else if (char === '`' || char === '(') closer = char === '(' ? ')' : char;
    }
    word = (word ?? '') + literal;
  }
  if (closer !== '') return undefined;
  return { words: word === undefined ? words : [...words, word], operator };
}
