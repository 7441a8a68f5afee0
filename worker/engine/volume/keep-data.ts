import { rename } from 'node:fs/promises';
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
  if (await hasFiles(volumes, keptAs)) {
    const message = `cannot keep the data of volume ${name}: volume ${keptAs} already exists`;
    throw new SwarmError('SWM_CONFLICT', message, { hint: 'Remove that volume, and try again.' });
  }
  await volumes.whileUnused(keptAs, async () => {
    const labels: Record<string, string> = stack ? { [STACK_LABEL]: stack } : {};
    const kept = await volumes.create({ name: keptAs, labels, isProvisional: true });
    await volumes.stamps.separate(keptAs);
    await rename(volumes.inspect(name).mountpoint, kept.mountpoint);
    for (const one of [keptAs, name]) await syncDirectory(volumes.directoryOf(one));
  });
  return true;
}

export async function hasFiles(volumes: Volumes, name: string): Promise<boolean> {
  if (!volumes.has(name)) return false;
  const dir = unlessMissing(() => HeldFile.at(volumes.inspectPlain(name).mountpoint));
  return dir !== undefined && !(await dir.isEmpty().finally(() => dir.close()));
}
