import { errorMessage, isSwarmError, SwarmError } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';
import { type AccountFiles, resolveUser } from '../../runtime/oci/user.ts';
import { RemoteMounts } from '../../runtime/system/remote-mounts.ts';
import type { FsHelper } from '../files/helper/fs-helper.ts';
import type { ContainerRecord } from '../record/record.ts';
import type { Volumes } from '../volume/volumes.ts';

/** Seeds the volumes that a starting container has acquired. Returns the conflicts, as paths in the project. */
export async function seedVolumes(
  { fsHelper, logger, volumes }: { fsHelper: FsHelper; logger: Logger; volumes: Volumes },
  { config, mounts, seeds = [], taskId }: ContainerRecord,
  accounts: AccountFiles,
  signal: AbortSignal,
): Promise<string[]> {
  const conflicts: string[] = [];
  for (const { volume, label, entries, subpaths } of seeds) {
    const root = volumes.inspect(volume).mountpoint;
    const { uid, gid } = resolveUser(config.User ?? '', [], accounts);
    const isWriter = mounts.some(({ name, readWrite }) => name === volume && readWrite);
    const args = { root, entries, subpaths, writer: isWriter ? { uid, gid } : undefined };
    const remote = new RemoteMounts().alongOrBelow(root);
    try {
      await volumes.whileFilling(volume, signal, async () => {
        const paths = await fsHelper.run('mergeSeed', args, { remote, signal });
        // The seed of a single file has no root entry, and its label is the file's path.
        const isDirectory = entries.some(({ path }) => path === '');
        conflicts.push(
          ...paths.map((path) => (isDirectory ? `${label.replace(/\/$/, '')}/${path}` : label)),
        );
      });
    } catch (cause) {
      if (isSwarmError(cause) || signal.aborted) throw cause;
      const message = `cannot copy ${label} into volume ${volume}: ${errorMessage(cause)}`;
      throw new SwarmError('SWM_FAILED_PRECONDITION', message, {
        cause,
        hint: `Check ${root} and its free disk space.`,
      });
    }
  }
  if (conflicts.length > 0) logger.warn({ taskId, conflicts }, 'seed conflict');
  return conflicts;
}
