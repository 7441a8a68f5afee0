/** The text before and after the first `separator`; the second is undefined if there is none. */
export function splitOnce(text: string, separator: string): [string, string | undefined] {
  const at = text.indexOf(separator);
  return at < 0 ? [text, undefined] : [text.slice(0, at), text.slice(at + separator.length)];
}

/** `key=value`; `key` alone is `key=`. */
export function splitPair(pair: string): [string, string] {
  const [key, value = ''] = splitOnce(pair, '=');
  return [key, value];
}

export function capitalize(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

/** `1 node`, `2 nodes`. */
export function plural(count: number, noun: string): string {
  return `${count} ${noun}${count === 1 ? '' : 's'}`;
}

/** Elides the middle, because related names differ at the end: `shop_web.1`, `shop_web.2`. */
export function elide(text: string, length: number): string {
  if (text.length <= length) return text;
  const tail = Math.floor((length - 1) / 2);
  return `${text.slice(0, length - 1 - tail)}…${text.slice(text.length - tail)}`;
}

/** `a, b and 3 more`. Pass `total` if `names` is already incomplete. */
export function truncatedList(names: readonly string[], max: number, total = names.length): string {
  const shown = names.slice(0, max).join(', ');
  return total > max ? `${shown} and ${total - max} more` : shown;
}

/** One argument of a command that users copy into a shell. */
export function shellWord(text: string): string {
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}
