import type { Caller } from '../../../common/api/access/roles.ts';
import type { KeptBackupObject } from '../../../common/api/data/kept-copies.ts';
import { KeptCopy_Reason as Reason } from '../../../proto/gen/swarm/volumes.ts';
import { volumeOwnership } from '../../model/volumes/ownership.ts';
import type { ReadTx } from '../../store/types.ts';

/** False also for another owner's volume, so that a deployer learns no names. */
export function isVisibleVolume(tx: ReadTx, { Role, Stacks }: Caller, volume: string): boolean {
  const ownership = volumeOwnership(tx, volume);
  if (Role === 'admin') return Boolean(ownership ?? tx.get('protection', volume));
  return Boolean(ownership?.stack && (!Stacks || Stacks.includes(ownership.stack)));
}

/** By the records of the last expiry, so no target is asked. A deployer gets those of its stacks' volumes. */
export function listKeptBackups(tx: ReadTx, caller: Caller): KeptBackupObject[] {
  return [...tx.all('protection')].flatMap(({ id, backups }) =>
    !backups?.kept.length || !isVisibleVolume(tx, caller, id)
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
