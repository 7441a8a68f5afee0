import type { StackVolumes } from '../../../common/api/data/backups.ts';
import { isBindName } from '../../../common/data/volume-stamp.ts';
import { owningStack } from '../../model/owners.ts';
import { isPlain } from '../../model/volumes/copies/snapshot-group.ts';
import { copyState } from '../../model/volumes/copy-state.ts';
import type { ReadTx } from '../../store/types.ts';
import { stackOfCopy } from './access.ts';

const UNPINNED = 'no service is pinned to it; name it to back it up';

/** Includes the volumes of nodes that are down, so that backing up the stack fails instead of omitting them. */
export function backupVolumesOf(tx: ReadTx, stack: string): StackVolumes {
  const { volumes, skipped } = survey(tx, stack);
  const warnings = skipped.map(([volume, reason]) => `${volume} is skipped: ${reason}`);
  return { Volumes: volumes, Warnings: warnings.sort() };
}

/** The stack's data that its backups cannot cover, such as bind sources and external volumes. */
export function skippedVolumesOf(tx: ReadTx, stack: string): string[] {
  return survey(tx, stack).skipped.flatMap(([volume, reason]) =>
    reason === UNPINNED ? [] : volume,
  );
}

function survey(
  tx: ReadTx,
  stack: string,
): { volumes: string[]; skipped: [volume: string, reason: string][] } {
  const volumes = new Set<string>();
  const skipped = new Map<string, string>();
  for (const claim of tx.all('claim')) {
    const { volume, nodeId, owners, isReleased } = claim;
    if (isReleased || copyState(claim) === 'stale') continue;
    const isOwned = !isBindName(volume) && stackOfCopy(tx, nodeId, volume) === stack;
    const isMounted = owners.some(({ service }) =>
      tx.find('service', { name: service }).some((one) => owningStack('service', one) === stack),
    );
    if (!isOwned) {
      if (isMounted) skipped.set(volume, `it is not a volume of stack ${stack}`);
    } else if (!isPlain(claim)) skipped.set(volume, 'it has driver options');
    else if (owners.length > 0 || tx.get('protection', volume)) volumes.add(volume);
    // Such as the data that a restore replaced, whose backups no retention would remove.
    else skipped.set(volume, UNPINNED);
  }
  return {
    volumes: [...volumes].sort(),
    skipped: [...skipped].filter(([volume]) => !volumes.has(volume)),
  };
}
