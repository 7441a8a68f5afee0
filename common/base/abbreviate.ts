/** Room for the note on what was omitted. */
const NOTE_LENGTH = 40;

/** `text` in at most `max` characters. Keeps both ends, where a message has its subject and its reason. */
export function abbreviate(text: string, max: number): string {
  if (text.length <= max) return text;
  const kept = Math.floor((max - NOTE_LENGTH) / 2);
  const note = `…(${text.length - 2 * kept} characters omitted)…`;
  // The round trip replaces split surrogate pairs, and the copy does not keep `text` in memory.
  return Buffer.from(`${text.slice(0, kept)}${note}${text.slice(-kept)}`).toString();
}
