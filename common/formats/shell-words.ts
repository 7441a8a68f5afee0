/** Splits a command line as a shell does, without expansion. Undefined for an unterminated quote. */
export function shellWords(text: string): string[] | undefined {
  const words: string[] = [];
  const pattern = /\s*((?:"(?:[^"\\]|\\.)*"|'[^']*'|\\.|[^\s"'\\])+)/gy;
  let end = 0;
  for (const match of text.matchAll(pattern)) {
    end = match.index + match[0].length;
    words.push(
      (match[1] as string).replace(/"((?:[^"\\]|\\.)*)"|'([^']*)'|\\(.)/g, (_all, a, b, c) =>
        a !== undefined ? a.replace(/\\(["\\$`])/g, '$1') : (b ?? c),
      ),
    );
  }
  return text.slice(end).trim() === '' ? words : undefined;
}
