/** Docker's spellings (Go's `strconv.ParseBool`), and the YAML words that releases accept. */
const WORDS: ReadonlyMap<string, boolean> = new Map([
  ...['1', 't', 'true', 'yes', 'on'].map((word) => [word, true] as const),
  ...['0', 'f', 'false', 'no', 'off'].map((word) => [word, false] as const),
]);

/** Case-insensitive. Undefined for any other word, which the caller must refuse, never take as false. */
export function booleanOf(word: string): boolean | undefined {
  return WORDS.get(word.trim().toLowerCase());
}
