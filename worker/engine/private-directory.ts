import { chmod, lstat, mkdir, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { failedPrecondition } from '../../common/base/errors.ts';

/**
 * Creates a directory that is private to this user, or makes an existing one private. The directory
 * gets `mode` (such as 0710); its entries, except sockets, are closed to other users. Throws
 * SWM_FAILED_PRECONDITION if the directory or an entry is owned by another user, who could modify
 * it at any time.
 */
export async function makePrivateDirectory(path: string, mode: number): Promise<void> {
  await mkdir(path, { recursive: true, mode });
  await checkOwner(path);
  await chmod(path, mode);
  for (const name of await readdir(path)) {
    const entry = join(path, name);
    await checkOwner(entry);
    // A symlink's target may be outside `path`, whose mode then does not protect it.
    const target = await stat(entry).catch(() => undefined);
    if (target?.isDirectory()) await chmod(entry, 0o700);
    else if (target?.isFile()) await chmod(entry, target.mode & 0o700);
  }
}

/** Checks the owner of both a symlink and its target. */
async function checkOwner(path: string): Promise<void> {
  const own = process.getuid?.();
  const found = await lstat(path);
  const other = found.uid === own ? await stat(path).catch(() => found) : found;
  if (other.uid === own) return;
  throw failedPrecondition(
    `${path} is owned by user ${other.uid}, who could read and modify the daemon's data`,
    `Review its contents, then change its owner to the daemon's user: chown ${other === found ? '-h ' : ''}${own} ${path}`,
  );
}
