import { isStale } from '../../common/volume-stamp.ts';
import { relativesOf } from '../../manager/data/standby/group.ts';
import { runningPromotion } from '../../manager/model/volumes/standby.ts';
import { homeOf } from '../../manager/model/volumes/standby-home.ts';
import type { ReadTx } from '../../manager/store/types.ts';
import type { SimCluster } from '../sim/cluster/sim-cluster.ts';
import { forkNumber } from './forks.ts';

/** Whether a promotion is running, or the store alone knows which of its two copies is stale. */
export function hasUnsettledPromotion({ workers }: SimCluster, tx: ReadTx): boolean {
  if ([...tx.all('protection')].some(runningPromotion)) return true;
  const disks = workers.map(({ engine }) => engine.volumes.disk);
  const forks = disks.flatMap(({ contents }) =>
    [...contents].filter(([, [origin = '']]) => forkNumber(origin)),
  );
  const isOpen = ([volume]: [string, unknown]) =>
    disks
      .flatMap(({ stored }) => stored.get(volume)?.stamp ?? [])
      .filter((stamp) => !isStale(stamp)).length > 1;
  const isFencing = [...tx.all('claim')].some(
    ({ desiredStamp, volume }) => desiredStamp && tx.get('protection', volume),
  );
  return isFencing || forks.some(isOpen);
}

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
