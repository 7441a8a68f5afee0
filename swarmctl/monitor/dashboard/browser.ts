import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { homeDirectory, IS_WINDOWS } from '../../base/platform/paths.ts';

/**
 * Opens `link` through a redirect in a private file, because other users can read a process's
 * arguments. Returns a function that removes the file, or undefined if there is no browser.
 */
export async function openInBrowser(
  link: string,
  env: NodeJS.ProcessEnv,
): Promise<(() => Promise<void>) | undefined> {
  const [program, ...args] = env.BROWSER ? [env.BROWSER] : defaultOpener(env);
  if (!program) return undefined;
  // Sandboxed browsers can read neither /tmp nor hidden directories.
  const directory = await mkdtemp(join(homeDirectory(env), 'swarm-dashboard-')).catch(() => '');
  if (!directory) return undefined;
  const remove = () => rm(directory, { recursive: true, force: true });
  try {
    const file = join(directory, 'login.html');
    await writeFile(file, `<!doctype html><meta http-equiv="refresh" content="0;url=${link}">`);
    const browser = spawn(program, [...args, IS_WINDOWS ? file : pathToFileURL(file).href], {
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

function defaultOpener({ DISPLAY, WAYLAND_DISPLAY }: NodeJS.ProcessEnv): string[] {
  if (process.platform === 'darwin') return ['open'];
  if (IS_WINDOWS) return ['rundll32.exe', 'url.dll,FileProtocolHandler'];
  return DISPLAY || WAYLAND_DISPLAY ? ['xdg-open'] : [];
}
