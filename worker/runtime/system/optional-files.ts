import { readFileSync } from 'node:fs';
import { access, readFile } from 'node:fs/promises';

// For files that may be missing or unreadable, as in /proc and /sys.

export function exists(path: string): Promise<boolean> {
  return access(path).then(
    () => true,
    () => false,
  );
}

export function readOrEmpty(path: string): Promise<string> {
  return readFile(path, 'utf8').catch(() => '');
}

export function readOrEmptySync(path: string): string {
  try {
    return readFileSync(path, 'utf8');
  } catch {
    return '';
  }
}
