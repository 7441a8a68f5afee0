import { mkdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

const WORLD_WRITABLE = 0o002;

/**
 * The user's cache directory, created if needed; undefined if there is none. Its contents are
 * executed, so it and its parents must be the user's alone, unlike under `sudo` or with HOME=/tmp.
 */
export function cacheDirectory(env: NodeJS.ProcessEnv): string | undefined {
  const base = env['XDG_CACHE_HOME'] || (process.platform === 'win32' && env['LOCALAPPDATA']);
  try {
    let directory = base || homedir();
    for (const name of base ? ['swarm'] : ['.cache', 'swarm']) {
      if (!isPrivate(directory)) return undefined;
      directory = join(directory, name);
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }
    return isPrivate(directory) ? directory : undefined;
  } catch {
    return undefined;
  }
}

export function compileCacheDirectory(env: NodeJS.ProcessEnv): string | undefined {
  return env['NODE_DISABLE_COMPILE_CACHE'] ? undefined : cacheDirectory(env);
}

function isPrivate(path: string): boolean {
  // Windows protects a user's profile with ACLs, which Node.js does not show.
  if (process.platform === 'win32') return true;
  const { uid, mode } = statSync(path);
  return uid === process.getuid?.() && (mode & WORLD_WRITABLE) === 0;
}
