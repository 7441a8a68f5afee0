import { mkdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

const WORLD_WRITABLE = 0o002;

/**
 * The user's directory for compiled code, created if needed; undefined if there is none. Its contents
 * are executed, so it and its parents must be the user's alone, unlike under `sudo` or with HOME=/tmp.
 */
export function compileCacheDirectory(env: NodeJS.ProcessEnv): string | undefined {
  if (env['NODE_DISABLE_COMPILE_CACHE']) return undefined;
  try {
    let directory = env['XDG_CACHE_HOME'] || homedir();
    for (const name of env['XDG_CACHE_HOME'] ? ['swarm'] : ['.cache', 'swarm']) {
      if (!isPrivate(directory)) return undefined;
      directory = join(directory, name);
      mkdirSync(directory, { recursive: true, mode: 0o700 });
    }
    return isPrivate(directory) ? directory : undefined;
  } catch {
    return undefined;
  }
}

function isPrivate(path: string): boolean {
  const { uid, mode } = statSync(path);
  return uid === process.getuid?.() && (mode & WORLD_WRITABLE) === 0;
}
