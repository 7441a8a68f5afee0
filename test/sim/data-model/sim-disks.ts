import type { SimCluster } from '../cluster/sim-cluster.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { type Copy, copyOf } from './driver.ts';

/** The workers' disks and the backup repository, as a user reads and damages them. */
export class SimDisks {
  readonly #cluster: SimCluster;
  /** By worker: writes its last image back. */
  readonly #images = new Map<SimWorker, () => void>();
  readonly #blanks: readonly (() => void)[];

  constructor(cluster: SimCluster) {
    this.#cluster = cluster;
    this.#blanks = cluster.workers.map((worker) => this.#imageOf(worker));
  }

  copies(): Copy[] {
    const { workers, standbys, restic } = this.#cluster;
    return [
      ...workers.flatMap((worker) => [
        ...Array.from(worker.engine.volumes.contents, ([volume, log]) =>
          copyOf('volume', worker.name, volume, log),
        ),
        ...Array.from(standbys.on(worker), ([volume, { data }]) =>
          copyOf('standby', worker.name, volume, data),
        ),
      ]),
      ...restic.backups.map(({ volume, data }) => copyOf('backup', '', volume, data)),
    ];
  }

  /** Deletes the files, and leaves the directory and the stamp. */
  empty({ engine }: SimWorker, volume: string): void {
    if (engine.volumes.contents.has(volume)) engine.volumes.contents.set(volume, []);
  }

  takeImage(worker: SimWorker): void {
    this.#images.set(worker, this.#imageOf(worker));
  }

  /** The host must have no power. */
  rewind(worker: SimWorker): void {
    this.#images.get(worker)?.();
  }

  /** Replaces every worker with a running machine that has an empty disk and is in no cluster. */
  replaceAll(): void {
    for (const worker of this.#cluster.workers) worker.crash(true);
    for (const writeBack of this.#blanks) writeBack();
    this.#images.clear();
    for (const worker of this.#cluster.workers) {
      worker.isMember = false;
      worker.start();
    }
  }

  #imageOf(worker: SimWorker): () => void {
    const { standbys, restic, transfers } = this.#cluster;
    const writeBack = worker.image();
    const writeBackJobs = restic.imageOf(worker);
    const copies = new Map(standbys.on(worker));
    return () => {
      writeBack();
      writeBackJobs();
      standbys.on(worker).clear();
      for (const [volume, copy] of copies) standbys.on(worker).set(volume, copy);
      for (const jobs of [standbys, transfers]) jobs.forgetJobsOf(worker);
    };
  }
}
