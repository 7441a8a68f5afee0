import { keptName } from '../../common/backups/kept-name.ts';
import { conflict, SwarmError } from '../../common/errors.ts';
import { holdVolume, requireIdle } from '../../manager/index.ts';
import type { SimCluster } from '../sim/cluster/sim-cluster.ts';
import type { SimWorker } from '../sim/cluster/sim-worker.ts';

interface Archive {
  readonly data: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
}

/** Tar archives: what the daemons' routes do around the manager's operations. */
export class SimArchives {
  readonly #cluster: SimCluster;
  /** By volume name: the last export. */
  readonly #archives = new Map<string, Archive>();
  #imports = 0;

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
  }

  export(worker: SimWorker, volume: string): void {
    const { disk } = reach(worker);
    const { labels } = disk.inspect(volume);
    this.#archives.set(volume, { data: disk.contents.get(volume) ?? [], labels });
  }

  /** With `--stop --force`. */
  async import(worker: SimWorker, volume: string): Promise<void> {
    const archive = this.#archives.get(volume);
    if (!archive) throw new SwarmError('SWM_NOT_FOUND', 'no such archive');
    const life = this.#cluster.leader()!.life!;
    const [manager, { clock, random }] = [life.manager!, life.process];
    const copy = { volume, nodeId: worker.nodeId };
    reach(worker);
    manager.readLocal((tx) => requireIdle(tx, copy));
    const target = { ...copy, reason: 'a restore' };
    const hold = await holdVolume({ manager, clock, random }, target, new AbortController().signal);
    try {
      await this.#replace(worker, volume, archive);
    } finally {
      await hold.release();
    }
    // The route turns a failure into a warning, since the volume is already replaced.
    await manager.control.claimRestoredVolume(copy).catch((error) => {
      if (!(error instanceof SwarmError)) throw error;
    });
  }

  async #replace(worker: SimWorker, volume: string, { data, labels }: Archive): Promise<void> {
    const volumes = reach(worker);
    if (volumes.isMounted(volume)) throw conflict(`volume ${volume} is in use`);
    const { disk } = volumes;
    const own = disk.contents.get(volume) ?? [];
    if (own.length > 0) disk.contents.set(keptName(volume, `import-${++this.#imports}`), own);
    const swap = disk.swap(volume, this.#cluster.restic.onInstall(data), labels);
    await disk.stamps.restore(volume, swap);
  }
}

function reach({ name, running, isMember, engine }: SimWorker) {
  if (running && isMember) return engine.volumes;
  throw new SwarmError('SWM_UNAVAILABLE', `node ${name} is down`);
}
