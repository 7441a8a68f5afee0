// Kept copies and manual backups in the simulator.

import { SwarmError } from '../../../common/base/errors.ts';
import type { KeptContext } from '../../../manager/data/kept/context.ts';
import { listKeptCopies, removeKeptCopy } from '../../../manager/data/kept/operations.ts';
import { isUnfinished, isUnfinishedRestore } from '../../../manager/model/volumes/restores.ts';
import { BackupRun_Phase as Phase } from '../../../proto/gen/swarm/backups.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { Violation } from '../world/world.ts';
import { type Copy, copyOf } from './driver.ts';

export function keptContext(cluster: SimCluster): KeptContext {
  const { process, store } = cluster.leader()!.life!;
  return {
    clock: process.clock,
    keptCopies: cluster.keptCopies.portFor(process),
    read: (view) => store.update(view),
  };
}

/** `volume kept --remove --yes`. Returns the copies that it listed for removal. */
export async function removeKept(cluster: SimCluster): Promise<Copy[]> {
  const context = keptContext(cluster);
  const chosen = (await listKeptCopies(context)).Copies.filter(({ Spared }) => !Spared);
  const confirmed = chosen.map(({ Name, Node }) => {
    const { name, engine } = cluster.workers.find(({ nodeId }) => nodeId === Node.ID)!;
    return copyOf('volume', name, Name, engine.volumes.contents.get(Name) ?? []);
  });
  for (const { ID } of chosen) {
    await removeKeptCopy(context, ID).catch((error) => {
      if (!(error instanceof SwarmError)) throw error;
    });
  }
  return confirmed;
}

/** No scenario lasts for days, so a completed backup stays, unless its volume is among those `retainedByCount`. */
export function checkManualBackups(
  { storeOracle, restic }: SimCluster,
  retainedByCount: ReadonlySet<string>,
): void {
  const volumeById = new Map<string, string>();
  storeOracle.onCommit((_, changes) => {
    for (const change of changes) {
      if (change.kind !== 'backupRun' || change.type !== 'update') continue;
      const { old, object } = change;
      if (object.phase === Phase.COMPLETED && isUnfinished(old) && !isUnfinishedRestore(old))
        for (const { backupId, name } of object.volumes) volumeById.set(backupId, name);
      for (const [id, volume] of volumeById) {
        if (!retainedByCount.has(volume) && !restic.backups.some((one) => one.id === id))
          throw new Violation(`the manual backup ${id} of ${volume} has expired`);
      }
    }
  });
}
