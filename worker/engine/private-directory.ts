import { chmod, lstat, mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { SwarmError } from '../../common/errors.ts';

/**
 * Makes a folder whose content is for this user alone, or makes one so that was there before: `mode`
 * (0710, say) is its own, and what is in it is closed to others, but for sockets. Throws
 * SWM_FAILED_PRECONDITION when the folder or something in it belongs to another user, who could change
 * it at any time.
 */
export async function makePrivateDirectory(path: string, mode: number): Promise<void> {
  await mkdir(path, { recursive: true, mode });
  await checkOwner(path);
  await chmod(path, mode);
  for (const name of await readdir(path)) {
    const entry = join(path, name);
    await checkOwner(entry);
    // It may be elsewhere, behind a link, where the mode of `path` does not protect it.
    const target = await stat(entry).catch(() => undefined);
    if (target?.isDirectory()) await chmod(entry, 0o700);
    else if (target?.isFile()) await chmod(entry, target.mode & 0o700);
  }
}

/** The link, and what it leads to. */
async function checkOwner(path: string): Promise<void> {
  const own = process.getuid?.();
  const found = await lstat(path);
  const other = found.uid === own ? await stat(path).catch(() => found) : found;
  if (other.uid === own) return;
  throw new SwarmError(
    'SWM_FAILED_PRECONDITION',
    `${path} is owned by user ${other.uid}, who could read and modify the daemon's data`,
    {
      hint: `Review its contents, then change its owner to the daemon's user: chown ${other === found ? '-h ' : ''}${own} ${path}`,
    },
  );
}
