import { SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { keptName } from '../../../common/data/backups/kept-name.ts';
import type { SnapshotSource, SnapshotVolume } from '../../../common/data/backups/snapshot.ts';
import { dataVersionOf } from '../../../common/data/lineage.ts';
import type {
  Promotion,
  StandbyCopier,
  StandbySync,
  StoredStandby,
} from '../../../manager/data/standby/copier.ts';
import { KeptCopy_Reason } from '../../../proto/gen/swarm/volumes.ts';
import { checkSuccessor } from '../../../worker/engine/data/install-rules.ts';
import { judgeStandby, type RetireReason } from '../../../worker/engine/data/standby/drop-rules.ts';
import type { SimNetwork } from '../world/network.ts';
import type { SimProcess } from '../world/sim-process.ts';
import type { SimCopy } from './sim-install.ts';
import { installCopies, keepStandbyCopy, sizeOfLog, takeSnapshot } from './sim-install.ts';
import type { SimWorker } from './sim-worker.ts';

const CALL_MS = 100;
const TRANSFER_MS = 800;
const LOST_RESPONSE = 0.05;
const DISK_FULL = 0.03;

interface Standby extends StoredStandby, SnapshotVolume {
  readonly mayShrink?: boolean | undefined;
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
        this.#call(caller, 'inspect', nodeId, async (worker) => {
          const { disk } = worker.engine.volumes;
          if (await disk.stamps.verify(name))
            await disk.stamps.noteSize(name, sizeOfLog(disk.contents.get(name)));
          const stamp = disk.stampOf(name);
          await worker.flushVolumes();
          return stamp && dataVersionOf(stamp);
        }),
      promote: (promotion) =>
        this.#call(caller, 'promote', promotion.nodeId, (worker) =>
          this.#promote(worker, promotion),
        ),
      keep: ({ nodeId, volume, snapshotId }) =>
        this.#call(caller, 'keep', nodeId, async (worker) => {
          const standby = this.on(worker).get(volume);
          if (standby?.snapshotId !== snapshotId) return;
          await keepStandbyCopy(worker.engine.volumes.disk, standby, KeptCopy_Reason.DIVERGED);
          this.on(worker).delete(volume);
        }),
      discard: ({ nodeId, volume, reason }) =>
        this.#call(caller, 'discard standby', nodeId, async (worker) => {
          await this.#retire(worker, volume, reason);
          this.on(worker).delete(volume);
        }),
      discardSnapshots: ({ nodeId }) => this.#call(caller, 'discard snapshot', nodeId, () => {}),
    };
  }

  async #retire(worker: SimWorker, volume: string, reason: RetireReason): Promise<void> {
    const [{ disk }, standby] = [worker.engine.volumes, this.on(worker).get(volume)];
    if (!standby) return;
    const verdict = judgeStandby(disk, standby, reason);
    if (verdict !== 'delete') await keepStandbyCopy(disk, standby, verdict);
  }

  async #commit(worker: SimWorker, volumes: readonly Standby[]): Promise<void> {
    if (this.#dice.float() < DISK_FULL) throw new SwarmError('SWM_RESOURCE_EXHAUSTED', 'disk full');
    for (const one of volumes) {
      const stored = this.on(worker).get(one.name);
      checkSuccessor(one, stored?.stamp, worker.engine.volumes.disk.stamps.get(one.name));
    }
    for (const one of volumes)
      await this.#retire(worker, one.name, { kind: 'superseded', successor: one });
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
    const copies = standbys.map(
      ({ name, stamp, data, labels }): SimCopy => ({
        name,
        labels,
        data: this.onPromote(data),
        keptAs: keptName(name, snapshotId),
        source: {
          kind: 'standby',
          stamp,
          generation: generations[name] as number,
          sharesFiles: false,
        },
      }),
    );
    await installCopies(disk, copies);
    for (const { name } of standbys) {
      this.on(worker).delete(name);
      this.#promoted.add(keyOf(name));
    }
    return { kept: copies.map(({ keptAs }) => keptAs).filter((name) => disk.contents.has(name)) };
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

async function snapshot(
  { engine }: SimWorker,
  { snapshot, takenAtMs }: StandbySync,
): Promise<Standby[]> {
  const { disk } = engine.volumes;
  const taken = await Promise.all(
    snapshot.volumes.map((source) => takeSnapshot(disk, source, takenAtMs)),
  );
  return taken.map((one, at) => {
    const source = snapshot.volumes[at] as SnapshotSource;
    const { labels } = disk.inspect(source.name);
    return {
      ...source,
      ...one,
      lineage: one.stamp.lineage,
      volume: source.name,
      snapshotId: snapshot.id,
      takenAtMs,
      labels,
    };
  });
}
