import { execFileSync } from 'node:child_process';
import { closeSync, existsSync, mkdirSync, openSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';

export const CACHE = '/var/tmp/swarm-package';

/** The path of a file or directory that `build` creates once per machine, under a lock. */
export function cached(name: string, build: (path: string) => void): string {
  const [path, marker] = [join(CACHE, name), join(CACHE, `${name}.built`)];
  if (existsSync(marker) && existsSync(path)) return path;
  mkdirSync(CACHE, { recursive: true });
  const lock = openSync(`${path}.lock`, 'w');
  try {
    // The lock belongs to the open file, so it outlives flock(1).
    execFileSync('flock', ['0'], { stdio: [lock, 'ignore', 'inherit'] });
    if (existsSync(marker) && existsSync(path)) return path;
    for (const stale of [marker, path]) rmSync(stale, { recursive: true, force: true });
    build(path);
    writeFileSync(marker, '');
    return path;
  } finally {
    closeSync(lock);
  }
}
