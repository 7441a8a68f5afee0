import { mkdirSync, statSync } from 'node:fs';
import { homedir } from 'node:os';
import { join } from 'node:path';

/**
 * The user's directory for compiled code, created if needed; undefined if there is none. Its contents
 * are executed, so it must belong to the user, which under `sudo` it may not.
 */
export function compileCacheDirectory(env: NodeJS.ProcessEnv): string | undefined {
  if (env['NODE_DISABLE_COMPILE_CACHE']) return undefined;
  try {
    const base = env['XDG_CACHE_HOME'] || homedir();
    const directory = join(base, env['XDG_CACHE_HOME'] ? '' : '.cache', 'swarm');
    const isOwn = (path: string) => statSync(path).uid === process.getuid?.();
    if (!isOwn(base)) return undefined;
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    return isOwn(directory) ? directory : undefined;
  } catch {
    return undefined;
  }
}
