import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { homedir } from 'node:os';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';

/**
 * Opens `link` through a redirect in a private file, because other users can read a process's
 * arguments. Returns a function that removes the file, or undefined if there is no browser.
 */
export async function openInBrowser(
  link: string,
  env: NodeJS.ProcessEnv,
): Promise<(() => Promise<void>) | undefined> {
  const program = env.BROWSER || defaultOpener(env);
  if (!program) return undefined;
  // Sandboxed browsers can read neither /tmp nor hidden directories.
  const directory = await mkdtemp(join(env.HOME || homedir(), 'swarm-dashboard-')).catch(() => '');
  if (!directory) return undefined;
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    const file = join(directory, 'login.html');
    await writeFile(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${link}">`);
    const browser = spawn(program, [pathToFileURL(file).href], {
      env,
      detached: true,
      stdio: 'ignore',
    });
    browser.unref();
    await once(browser, 'spawn');
    return remove;
  } catch {
    await remove();
    return undefined;
  }
}

function defaultOpener({ DISPLAY, WAYLAND_DISPLAY }: NodeJS.ProcessEnv): string | undefined {
  if (process.platform === 'darwin') return 'open';
  return DISPLAY || WAYLAND_DISPLAY ? 'xdg-open' : undefined;
}
