import { readFileSync } from 'node:fs';

/** Where anything is mounted, in the order in which it was. */
export function mountedPaths(): string[] {
  const lines = readFileSync('/proc/self/mounts', 'utf8').split('\n');
  return lines.map((line) => unescaped(line.split(' ')[1] ?? ''));
}

export const isMounted = (path: string): boolean => mountedPaths().includes(path);

/** Spaces and the like are written as their number in three octal digits. */
function unescaped(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(parseInt(digits, 8)));
}
