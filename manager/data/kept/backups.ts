import type { Caller } from '../../../common/api/access/roles.ts';
import type { KeptBackupObject } from '../../../common/api/data/kept-copies.ts';
import { KeptCopy_Reason as Reason } from '../../../proto/gen/swarm/volumes.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';

/** By the records of the last expiry, so no target is asked. A deployer gets those of its stacks' volumes. */
export function listKeptBackups(tx: ReadTx, { Role, Stacks }: Caller): KeptBackupObject[] {
  const isVisible = (volume: string): boolean => {
    const stack = volumeOwnership(tx, volume)?.stack;
    return Role === 'admin' || Boolean(stack && (!Stacks || Stacks.includes(stack)));
  };
  return [...tx.all('protection')].flatMap(({ id, backups }) =>
    !backups?.kept.length || !isVisible(id)
      ? []
      : backups.kept.map(({ backupId, reason, version }) => {
          const { size, takenAtMs } = version?.lineage ?? {};
          return {
            ID: backupId,
            Target: backups.target,
            Volume: id,
            Cause: reason === Reason.EMPTIED ? 'emptied' : 'diverged',
            TakenAt: takenAtMs ? new Date(takenAtMs).toJSON() : undefined,
            Size: size?.bytes,
          };
        }),
  );
}
