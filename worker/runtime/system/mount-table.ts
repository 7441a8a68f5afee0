import { readFileSync } from 'node:fs';

export interface MountEntry {
  readonly path: string;
  readonly type: string;
}

/** The mounts that a process sees, oldest first. Reading them touches none of the filesystems. */
export function mountTable(pid: number | 'self' = 'self'): MountEntry[] {
  const lines = readFileSync(`/proc/${pid}/mounts`, 'utf8').split('\n').filter(Boolean);
  return lines.map((line) => {
    const [, path = '', type = ''] = line.split(' ');
    return { path: unescaped(path), type };
  });
}

export const mountedPaths = (): string[] => mountTable().map(({ path }) => path);

export const isMounted = (path: string): boolean => mountedPaths().includes(path);

/** The kernel escapes whitespace and backslashes as three octal digits. */
function unescaped(text: string): string {
  return text.replace(/\\([0-7]{3})/g, (_, digits) => String.fromCharCode(parseInt(digits, 8)));
}
