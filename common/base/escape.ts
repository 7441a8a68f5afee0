/**
 * `\p{Cc}`, `\p{Bidi_Control}`, and Unicode's line and paragraph separators. Spelled out, because
 * property escapes load ICU data at every start.
 */
// biome-ignore lint/suspicious/noControlCharactersInRegex: they are what it finds
export const CONTROL = /[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Escapes line feeds and tabs too, for a value that must not forge a line or a column. */
export function escapeLine(text: string): string {
  return text.replace(CONTROL, (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, '0')}`);
}
