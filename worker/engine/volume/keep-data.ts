import { rename } from 'node:fs/promises';
import { dirname } from 'node:path';
import { STACK_LABEL } from '../../../common/docker/api-stack.ts';
import { SwarmError } from '../../../common/errors.ts';
import { syncDirectory } from '../../../common/storage/atomic-file.ts';
import { HeldFile, unlessMissing } from '../../runtime/held-file.ts';
import type { Volumes } from './volumes.ts';

/**
 * Within `whileUnused(name)`, before a swap: moves the volume's files to the new volume `keptAs`,
 * which no slot uses and no prune removes. Returns whether that has files.
 *
 * Until the swap the data of `name` is missing rather than empty, so no pinned task starts with it
 * after a crash. The call can be repeated until then.
 */
export async function keepData(
  volumes: Volumes,
  name: string,
  keptAs: string,
  stack = volumes.stamps.get(name)?.origin?.stack,
): Promise<boolean> {
  if (!(await hasFiles(volumes, name))) return hasFiles(volumes, keptAs);
  await keepDirectory(volumes, { name, path: volumes.inspect(name).mountpoint, stack }, keptAs);
  return true;
}

/** Makes `path`, which has data of volume `name`, the files of the new volume `keptAs`, with one rename. */
export async function keepDirectory(
  volumes: Volumes,
  { name, path, stack }: { name: string; path: string; stack: string | undefined },
  keptAs: string,
): Promise<void> {
  if (await hasFiles(volumes, keptAs)) {
    const message = `cannot keep the data of volume ${name}: volume ${keptAs} already exists`;
    throw new SwarmError('SWM_CONFLICT', message, { hint: 'Remove that volume, and try again.' });
  }
  await volumes.whileUnused(keptAs, async () => {
    const labels: Record<string, string> = stack ? { [STACK_LABEL]: stack } : {};
    const kept = await volumes.create({ name: keptAs, labels, isProvisional: true });
    await volumes.stamps.separate(keptAs);
    await rename(path, kept.mountpoint);
    for (const dir of [volumes.directoryOf(keptAs), dirname(path)]) await syncDirectory(dir);
  });
}

export async function hasFiles(volumes: Volumes, name: string): Promise<boolean> {
  return volumes.has(name) && hasEntries(volumes.inspectPlain(name).mountpoint);
}

export async function hasEntries(path: string): Promise<boolean> {
  const dir = unlessMissing(() => HeldFile.at(path));
  return dir !== undefined && !(await dir.isEmpty().finally(() => dir.close()));
}
