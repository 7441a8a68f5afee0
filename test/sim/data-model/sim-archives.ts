import { conflict, SwarmError } from '../../../common/base/errors.ts';
import { keptName } from '../../../common/data/backups/kept-name.ts';
import { settleKeptCopy } from '../../../manager/data/kept/remove-duplicate.ts';
import { importArchive } from '../../../manager/data/operations/sources/archive.ts';
import { VolumeStamp_State } from '../../../proto/gen/swarm/volumes.ts';
import type { SimCluster } from '../cluster/sim-cluster.ts';
import { installCopies } from '../cluster/sim-install.ts';
import type { SimWorker } from '../cluster/sim-worker.ts';
import { keptContext } from './sim-cleanup.ts';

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

  async export(worker: SimWorker, volume: string): Promise<void> {
    const { disk } = reach(worker);
    const { labels } = disk.inspect(volume);
    this.#archives.set(volume, { data: disk.contents.get(volume) ?? [], labels });
    if (disk.stampOf(volume)?.state === VolumeStamp_State.ACTIVE)
      await disk.stamps.countSnapshot(volume, undefined, 0);
  }

  /** With `--stop --force`. */
  async import(worker: SimWorker, volume: string): Promise<void> {
    const archive = this.#archives.get(volume);
    if (!archive) throw new SwarmError('SWM_NOT_FOUND', 'no such archive');
    const life = this.#cluster.leader()!.life!;
    const [manager, { clock, random }] = [life.manager!, life.process];
    const copy = { volume, nodeId: worker.nodeId };
    reach(worker);
    const upload = {
      unpack: async () => {},
      install: () => this.#replace(worker, volume, archive),
      discard: async () => {},
    };
    const claim = () => manager.control.claimRestoredVolume(copy);
    const context = keptContext(this.#cluster);
    const { keptAs } = await importArchive(
      { manager, clock, random, upload, claim },
      { ...copy, stops: true },
      new AbortController().signal,
    );
    // The oracle must learn of the import before the comparison ends.
    if (keptAs) void settleKeptCopy(context, { ...copy, volume: keptAs });
  }

  async #replace(worker: SimWorker, volume: string, { data, labels }: Archive): Promise<string> {
    const volumes = reach(worker);
    if (volumes.isMounted(volume)) throw conflict(`volume ${volume} is in use`);
    const { disk } = volumes;
    const keptAs = keptName(volume, `import-${++this.#imports}`);
    const copy = { name: volume, labels, keptAs, data: this.#cluster.restic.onInstall(data) };
    await installCopies(disk, [{ ...copy, source: { kind: 'backup' } }]);
    await worker.flushVolumes();
    return keptAs;
  }
}

function reach({ name, running, isMember, engine }: SimWorker) {
  if (running && isMember) return engine.volumes;
  throw new SwarmError('SWM_UNAVAILABLE', `node ${name} is down`);
}
