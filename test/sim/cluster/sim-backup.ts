import { markVolumesUnreported } from '../../../manager/cluster/backup/recovered-state.ts';
import { logDir } from '../../../manager/cluster/startup/raft-state.ts';
import { type Capture, type KeyRing, restoreLog } from '../../../manager/consensus/index.ts';
import { readSnapshot, writeSnapshot } from '../../../manager/store/encoding/snapshot.ts';
import type { Tables } from '../../../manager/store/table.ts';
import { SimProcess } from '../world/sim-process.ts';
import type { SimCluster } from './sim-cluster.ts';
import type { SimManager } from './sim-manager.ts';

/** The contents of `swarm backup`, without the archive around them. */
export interface SimBackup {
  readonly manager: SimManager;
  readonly clusterId: string;
  readonly takenAtMs: number;
  readonly keys: KeyRing;
  readonly state: Capture['state'];
  readonly pieces: readonly Uint8Array[];
}

export async function takeBackup(manager: SimManager): Promise<SimBackup> {
  const capture = manager.consensus!.capture();
  const pieces: Uint8Array[] = [];
  for await (const piece of capture.pieces) pieces.push(piece);
  const { log, process, store } = manager.life!;
  const clusterId = store.view((tx) => [...tx.all('cluster')][0]!.id);
  return {
    manager,
    clusterId,
    takenAtMs: process.clock.now(),
    keys: log!.keys,
    state: capture.state,
    pieces,
  };
}

/** All managers are lost, and `swarm recover` runs on the host that made the backup. */
export function restore(cluster: SimCluster, backup: SimBackup): Promise<void> {
  return restoreState(cluster, backup, (tables) => {
    // Simulated managers have no volumes, and no agent that could report so.
    const managers = cluster.managers.flatMap((each) => tables.node.get(each.name) ?? []);
    markVolumesUnreported(tables);
    for (const node of managers) tables.node.set(node);
  });
}

/** Replaces all managers with one that has the state of `backup`, after `rewrite`. */
export async function restoreState(
  cluster: SimCluster,
  backup: SimBackup,
  rewrite: (tables: Tables, process: SimProcess) => void,
): Promise<void> {
  const { manager, keys, state } = backup;
  const { name, addr, disk } = manager;
  for (const each of cluster.managers) each.crash(false);
  cluster.forgetHistory();
  cluster.clusterId = backup.clusterId;
  const process = new SimProcess(cluster.world, { name });
  const dir = logDir(name);
  await disk.filesFor(process, dir).remove(dir);
  async function* pieces() {
    yield* backup.pieces;
  }
  const stored = await readSnapshot(pieces(), process);
  rewrite(stored.tables, process);
  await restoreLog(
    { clock: process.clock, random: process.random, keys, openLogDb: () => disk.openFor(process) },
    { ...state, dir, nodeId: name, addr, pieces: writeSnapshot(stored, process) },
  );
  process.end();
  manager.start();
}
