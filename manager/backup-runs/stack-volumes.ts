import type { StackVolumes } from '../../common/docker/api-backups.ts';
import { isBindName } from '../../common/volume-stamp.ts';
import { owningStack } from '../model/owners.ts';
import { copyState } from '../model/volumes/copy-state.ts';
import { isPlain } from '../model/volumes/snapshot-group.ts';
import type { ReadTx } from '../store/types.ts';
import { stackOfCopy } from './access.ts';

/** Includes the volumes of nodes that are down, so that backing up the stack fails instead of omitting them. */
export function backupVolumesOf(tx: ReadTx, stack: string): StackVolumes {
  const volumes = new Set<string>();
  const skipped = new Set<string>();
  for (const claim of tx.all('claim')) {
    const { volume, nodeId, owners, isReleased } = claim;
    if (isReleased || copyState(claim) === 'stale') continue;
    const isOwned = !isBindName(volume) && stackOfCopy(tx, nodeId, volume) === stack;
    const isMounted = owners.some(({ service }) =>
      tx.find('service', { name: service }).some((one) => owningStack('service', one) === stack),
    );
    if (isOwned && isPlain(claim)) volumes.add(volume);
    else if (isOwned) skipped.add(`${volume} is skipped: it has driver options`);
    else if (isMounted) skipped.add(`${volume} is skipped: it is not a volume of stack ${stack}`);
  }
  return { Volumes: [...volumes].sort(), Warnings: [...skipped].sort() };
}
