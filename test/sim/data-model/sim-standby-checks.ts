import { relativesOf } from '../../../manager/data/standby/group.ts';
import { runningPromotion } from '../../../manager/model/volumes/copies/standby.ts';
import { hasReported, homeOf } from '../../../manager/model/volumes/copies/standby-home.ts';
import { isActive } from '../../../manager/model/volumes/moves.ts';
import type { ReadTx } from '../../../manager/store/types.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';

/** The volumes that have neither a standby copy of their current data on another host, nor a stated reason. */
export function unprotectedVolumes({ workers, standbys }: SimCluster, tx: ReadTx): string[] {
  return [...tx.all('protection')]
    .filter((protection) => {
      const { id, standby } = protection;
      if (runningPromotion(protection)) return true;
      const { stamp, nodeId } = homeOf(tx, id).claim ?? {};
      if (!standby?.everyMs || standby.error || !stamp) return false;
      if (relativesOf(tx, id).some((name) => homeOf(tx, name).state !== 'healthy')) return false;
      const host = workers.find(
        (one) => one.nodeId === standby.copy?.nodeId && one.nodeId !== nodeId,
      );
      const stored = host && standbys.on(host).get(id);
      return stored?.dataId !== stamp.id || stored.generation !== stamp.generation;
    })
    .map(({ id }) => id);
}

/** `NODE/VOLUME` of the released standby copies that nothing keeps the leader from removing. */
export function lingeringStandbys(tx: ReadTx): string[] {
  return [...tx.all('protection')]
    .filter(({ id }) => !tx.find('move', { volume: id }).some(isActive))
    .flatMap(({ id, standby }) =>
      (standby?.placements ?? [])
        .filter(({ isReleased, nodeId }) => isReleased && hasReported(tx, nodeId))
        .map(({ nodeId }) => `${nodeId}/${id}`),
    );
}
