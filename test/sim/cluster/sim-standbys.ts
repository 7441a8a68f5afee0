import { keptName } from '../../../common/backups/kept-name.ts';
import type { SnapshotVolume } from '../../../common/backups/snapshot.ts';
import { SwarmError } from '../../../common/errors.ts';
import { dataVersionOf } from '../../../common/lineage.ts';
import { type Random, randomInt } from '../../../common/random.ts';
import type {
  Promotion,
  StandbyCopier,
  StandbySync,
  StoredStandby,
} from '../../../manager/data/standby/copier.ts';
import { checkSuccessor, isContained } from '../../../worker/engine/data/install-rules.ts';
import { checkActive } from '../../../worker/engine/volume/stamp-rules.ts';
import type { SimNetwork } from '../world/network.ts';
import type { SimProcess } from '../world/sim-process.ts';
import { FILE_BYTES } from './sim-volumes.ts';
import type { SimWorker } from './sim-worker.ts';

const CALL_MS = 100;
const TRANSFER_MS = 800;
const LOST_RESPONSE = 0.05;
const DISK_FULL = 0.03;

interface Standby extends StoredStandby, SnapshotVolume {
  readonly data: readonly string[];
}

/** The nodes' side of `StandbyCopier`. A call takes effect even if its caller has aborted it, or has died. */
export class SimStandbys {
  /** Lets a test mark the data of a promoted volume. */
  onPromote = (data: readonly string[]): readonly string[] => data;
  readonly #network: SimNetwork;
  readonly #workers: readonly SimWorker[];
  readonly #disks = new Map<string, Map<string, Standby>>();
  /** `HOST/VOLUME/SNAPSHOT` */
  readonly #promoted = new Set<string>();
  #random: Random | undefined;

  constructor(network: SimNetwork, workers: readonly SimWorker[]) {
    this.#network = network;
    this.#workers = workers;
  }

  /** A host's standby copies, by volume. */
  on({ name }: SimWorker): Map<string, Standby> {
    const disk = this.#disks.get(name) ?? new Map();
    this.#disks.set(name, disk);
    return disk;
  }

  /** The host's disk was replaced. */
  forgetJobsOf({ name }: SimWorker): void {
    for (const key of this.#promoted) if (key.startsWith(`${name}/`)) this.#promoted.delete(key);
  }

  copierFor(caller: SimProcess): StandbyCopier {
    return {
      sync: async (sync, { onProgress, signal }) => {
        const volumes = await this.#call(caller, 'snapshot', sync.fromNodeId, (from) =>
          snapshot(from, sync),
        );
        signal.throwIfAborted();
        onProgress({ step: 'transfer', bytes: 0, totalBytes: 1 });
        await this.#call(caller, 'transfer', sync.toNodeId, (to) => this.#commit(to, volumes));
        return { id: sync.snapshot.id, pausedMs: 1, sentBytes: 1, volumes };
      },
      list: (nodeId) =>
        this.#call(caller, 'list', nodeId, (worker) => [...this.on(worker).values()]),
      inspect: (nodeId, name) =>
        this.#call(caller, 'inspect', nodeId, ({ engine }) => {
          const stamp = engine.volumes.disk.stampOf(name);
          return stamp && dataVersionOf(stamp);
        }),
      promote: (promotion) =>
        this.#call(caller, 'promote', promotion.nodeId, (worker) =>
          this.#promote(worker, promotion),
        ),
      keep: ({ nodeId, volume, snapshotId }) =>
        this.#call(caller, 'keep', nodeId, (worker) => {
          const standby = this.on(worker).get(volume);
          if (standby?.snapshotId !== snapshotId) return;
          const { contents } = worker.engine.volumes.disk;
          if (standby.data.length > 0)
            contents.set(keptName(volume, snapshotId), [...standby.data]);
          this.on(worker).delete(volume);
        }),
      discard: ({ nodeId, volumes }, what) =>
        this.#call(caller, `discard ${what}`, nodeId, (worker) => {
          if (what === 'standby') for (const volume of volumes) this.on(worker).delete(volume);
        }),
    };
  }

  #commit(worker: SimWorker, volumes: readonly Standby[]): void {
    if (this.#dice.float() < DISK_FULL) throw new SwarmError('SWM_RESOURCE_EXHAUSTED', 'disk full');
    for (const one of volumes) {
      const stored = this.on(worker).get(one.name);
      checkSuccessor(one, stored?.stamp, worker.engine.volumes.disk.stamps.get(one.name));
    }
    for (const one of volumes) this.on(worker).set(one.name, one);
  }

  async #promote(worker: SimWorker, { volumes, snapshotId, generations }: Promotion) {
    const { disk } = worker.engine.volumes;
    const keyOf = (name: string) => `${worker.name}/${name}/${snapshotId}`;
    const standbys = volumes
      .filter((name) => !this.#promoted.has(keyOf(name)))
      .map((name) => {
        const standby = this.on(worker).get(name);
        if (standby?.snapshotId !== snapshotId)
          throw new SwarmError('SWM_FAILED_PRECONDITION', 'no such snapshot');
        if (worker.engine.volumes.isMounted(name))
          throw new SwarmError('SWM_CONFLICT', 'the volume is in use');
        return standby;
      });
    const kept: string[] = [];
    for (const { name, stamp, data, labels } of standbys) {
      const own = disk.contents.get(name) ?? [];
      if (
        own.length > 0 &&
        !isContained(name, disk.stamps.get(name), {
          kind: 'standby',
          stamp,
          generation: 0,
          sharesFiles: false,
        })
      ) {
        const keptAs = keptName(name, snapshotId);
        disk.contents.set(keptAs, own);
        kept.push(keptAs);
      }
      const swap = disk.swap(name, this.onPromote(data), labels);
      await disk.stamps.promote(name, stamp, generations[name] as number, swap);
      this.on(worker).delete(name);
      this.#promoted.add(keyOf(name));
    }
    return { kept };
  }

  #call<T>(
    caller: SimProcess,
    step: string,
    nodeId: string,
    work: (worker: SimWorker) => T | Promise<T>,
  ): Promise<T> {
    const { world } = this.#network;
    const log = (outcome: string) =>
      world.log(caller.name, 'standby', `${step} on ${nodeId}: ${outcome}`);
    return new Promise((resolve, reject) => {
      if (caller.ended) return;
      world.schedule(
        randomInt(this.#dice, 1, step === 'transfer' ? TRANSFER_MS : CALL_MS),
        async () => {
          try {
            const result = await work(this.#reach(caller.name, nodeId));
            if (this.#dice.float() < LOST_RESPONSE)
              throw new SwarmError('SWM_TIMEOUT', 'no response');
            log('ok');
            caller.deliver(() => resolve(result));
          } catch (error) {
            if (!(error instanceof SwarmError)) return world.fail(error);
            log(error.message);
            caller.deliver(() => reject(error));
          }
        },
      );
    });
  }

  #reach(from: string, nodeId: string): SimWorker {
    const to = this.#workers.find((each) => each.isMember && each.nodeId === nodeId);
    if (to?.running && this.#network.isOpen(from, to.name) && this.#network.isOpen(to.name, from))
      return to;
    throw new SwarmError('SWM_UNAVAILABLE', `${nodeId} is unreachable`);
  }

  /** Lazy, so that runs without standby copies draw the same numbers. */
  get #dice(): Random {
    this.#random ??= this.#network.world.random();
    return this.#random;
  }
}

function snapshot({ engine }: SimWorker, { snapshot, takenAtMs }: StandbySync): Standby[] {
  const { disk } = engine.volumes;
  return snapshot.volumes.map((source) => {
    const { name, dataId, generation } = source;
    const [stamp, data] = [disk.stamps.get(name), disk.contents.get(name) ?? []];
    checkActive(name, stamp);
    if (stamp?.id !== dataId || stamp.generation !== generation)
      throw new SwarmError('SWM_CONFLICT', `volume ${name} has changed`);
    const sizes = { bytes: data.length * FILE_BYTES, files: data.length };
    const { labels } = disk.inspect(name);
    return {
      ...source,
      ...sizes,
      volume: name,
      snapshotId: snapshot.id,
      takenAtMs,
      stamp,
      labels,
      data,
    };
  });
}
