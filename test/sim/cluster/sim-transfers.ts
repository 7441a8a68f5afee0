import { SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import { keptName } from '../../../common/data/backups/kept-name.ts';
import type {
  Transfer,
  VolumeCopier,
} from '../../../manager/data/operations/sources/move/copier.ts';
import type { VolumeStamp } from '../../../proto/gen/swarm/volumes.ts';
import {
  checkReplaceable,
  checkSendable,
  type TargetContent,
} from '../../../worker/engine/volume/stamp-rules.ts';
import type { SimNetwork } from '../world/network.ts';
import type { SimProcess } from '../world/sim-process.ts';
import { Violation, type World } from '../world/world.ts';
import { installCopies, sizeOfLog } from './sim-install.ts';
import type { SimVolumes } from './sim-volumes.ts';
import type { SimWorker } from './sim-worker.ts';

const CALL_MS = [1, 100] as const;
const PASS_MS = [10, 1_500] as const;
/** Some calls arrive late enough for another leader to have taken the move over. */
const LATE_MS = [1_000, 5_000] as const;
const LATE = 0.05;
const LOST_RESPONSE = 0.05;
const DISK_FULL = 0.03;

/** The result of a final pass. */
interface Sealed {
  readonly data: readonly string[];
  readonly stamp: VolumeStamp | undefined;
  readonly labels: Readonly<Record<string, string>>;
}

/** What the target of one transfer has on its disk. */
interface Staging {
  readonly transfer: Transfer;
  epoch: number;
  exists?: boolean;
  sealed?: Sealed | undefined;
  isInstalled?: boolean;
}

/**
 * The nodes' side of `VolumeCopier`, on the workers' simulated volumes. A call takes effect even if its
 * caller has aborted it, or has died.
 */
export class SimTransfers {
  readonly #world: World;
  readonly #network: SimNetwork;
  readonly #workers: readonly SimWorker[];
  readonly #random: Random;
  readonly #stagings = new Map<string, Staging>();

  constructor(network: SimNetwork, workers: readonly SimWorker[]) {
    this.#world = network.world;
    this.#network = network;
    this.#workers = workers;
    this.#random = network.world.random();
  }

  /** The transfers whose staging directory still exists. */
  leftovers(): Transfer[] {
    return [...this.#stagings.values()]
      .filter(({ exists }) => exists)
      .map(({ transfer }) => transfer);
  }

  isInstalled({ id }: Transfer): boolean {
    return this.#stagings.get(id)?.isInstalled ?? false;
  }

  /** The host's disk was replaced. */
  forgetJobsOf({ nodeId }: SimWorker): void {
    for (const [id, { transfer }] of this.#stagings)
      if (transfer.toNodeId === nodeId) this.#stagings.delete(id);
  }

  copierFor(caller: SimProcess): VolumeCopier {
    return {
      check: (transfer) => this.#call(caller, 'check', transfer, () => this.#check(transfer)),
      copy: async (transfer, { isFinal, onProgress }) => {
        let sealed: Sealed | undefined;
        await this.#call(caller, isFinal ? 'final' : 'copy', transfer, async (staging) => {
          sealed = await this.#send(transfer, isFinal);
          Object.assign(staging, { exists: true, sealed: undefined });
        });
        onProgress({ bytes: 0, totalBytes: 1, files: 0, totalFiles: 1 });
        await this.#call(caller, 'copied', transfer, (staging) => {
          if (this.#random.float() < DISK_FULL)
            throw new SwarmError('SWM_RESOURCE_EXHAUSTED', 'disk full');
          Object.assign(staging, { exists: true, sealed });
        });
      },
      install: (transfer) => this.#call(caller, 'install', transfer, (to) => this.#install(to)),
      discard: (transfer) => this.#call(caller, 'discard', transfer, (to) => this.#discard(to)),
    };
  }

  #call(
    caller: SimProcess,
    step: string,
    transfer: Transfer,
    work: (staging: Staging) => void | Promise<void>,
  ): Promise<void> {
    const isLate = this.#random.float() < LATE;
    const [least, most] = isLate ? LATE_MS : step === 'copied' ? PASS_MS : CALL_MS;
    return new Promise((resolve, reject) => {
      if (caller.ended) return;
      this.#world.schedule(randomInt(this.#random, least, most), async () => {
        const log = (outcome: string) =>
          this.#world.log(
            caller.name,
            'transfer',
            `${step} ${transfer.id}@${transfer.epoch}: ${outcome}`,
          );
        try {
          this.#reach(caller.name, transfer.toNodeId);
          await work(this.#fenced(transfer));
          if (this.#random.float() < LOST_RESPONSE)
            throw new SwarmError('SWM_TIMEOUT', 'no response');
          log('ok');
          caller.deliver(resolve);
        } catch (error) {
          if (!(error instanceof SwarmError)) return this.#world.fail(error);
          log(error.message);
          caller.deliver(() => reject(error));
        }
      });
    });
  }

  #fenced(transfer: Transfer): Staging {
    const staging = this.#stagings.get(transfer.id) ?? { transfer, epoch: transfer.epoch };
    this.#stagings.set(transfer.id, staging);
    if (transfer.epoch < staging.epoch) throw new SwarmError('SWM_CONFLICT', 'a stale epoch');
    staging.epoch = transfer.epoch;
    return staging;
  }

  async #check(transfer: Transfer): Promise<void> {
    if (!transfer.isStamped) throw new Violation(`${transfer.id} ignores the nodes' stamps`);
    const { id, volume, toNodeId } = transfer;
    const { disk } = this.#source(transfer);
    await disk.stamps.noteSize(volume, sizeOfLog(disk.contents.get(volume)));
    const stamp = disk.stamps.get(volume);
    checkSendable(volume, stamp, id);
    const target = this.#worker(toNodeId).engine.volumes;
    requireUnmounted(target, volume);
    if (this.isInstalled(transfer)) return;
    checkReplaceable(volume, target.disk.stamps.get(volume), stamp, contentOf(target, volume));
  }

  #source({ volume, fromNodeId, toNodeId }: Transfer): SimVolumes {
    this.#reach(this.#worker(toNodeId).name, fromNodeId);
    const { volumes } = this.#worker(fromNodeId).engine;
    volumes.disk.inspect(volume);
    return volumes;
  }

  /** The source's part of a pass. Only the final one has a result that can be installed. */
  async #send(transfer: Transfer, isFinal: boolean): Promise<Sealed | undefined> {
    const { id, volume } = transfer;
    const source = this.#source(transfer);
    const { stamps } = source.disk;
    checkSendable(volume, stamps.get(volume), id);
    if (!isFinal) return undefined;
    requireUnmounted(source, volume);
    await stamps.seal(volume, id);
    const { labels } = source.disk.inspect(volume);
    return { data: source.contents.get(volume) ?? [], stamp: stamps.get(volume), labels };
  }

  async #install(staging: Staging): Promise<void> {
    const { transfer, sealed } = staging;
    const { volume, toNodeId } = transfer;
    if (!this.isInstalled(transfer)) {
      if (!sealed) throw new SwarmError('SWM_FAILED_PRECONDITION', 'no complete copy is staged');
      const target = this.#worker(toNodeId).engine.volumes;
      requireUnmounted(target, volume);
      const source = {
        kind: 'move',
        stamp: sealed.stamp,
        content: contentOf(target, volume),
      } as const;
      await installCopies(target.disk, [
        { ...sealed, name: volume, source, keptAs: keptName(volume, transfer.id) },
      ]);
    }
    Object.assign(staging, { exists: false, sealed: undefined, isInstalled: true });
  }

  async #discard(staging: Staging): Promise<void> {
    const { id, volume, toNodeId } = staging.transfer;
    const { disk } = this.#worker(toNodeId).engine.volumes;
    Object.assign(staging, { exists: false, sealed: undefined });
    if (await disk.stamps.abandon(volume, id)) staging.isInstalled = false;
  }

  #reach(from: string, nodeId: string): void {
    const { name: to, running } = this.#worker(nodeId);
    const isOpen = this.#network.isOpen(from, to) && this.#network.isOpen(to, from);
    if (isOpen && running) return;
    throw new SwarmError('SWM_UNAVAILABLE', `${to} is unreachable`);
  }

  #worker(nodeId: string): SimWorker {
    const worker = this.#workers.find((each) => each.isMember && each.nodeId === nodeId);
    if (worker) return worker;
    throw new SwarmError('SWM_UNAVAILABLE', `${nodeId} has left`);
  }
}

function requireUnmounted(volumes: SimVolumes, name: string): void {
  if (volumes.isMounted(name))
    throw new SwarmError('SWM_CONFLICT', 'a container runs with the volume');
}

function contentOf({ contents }: SimVolumes, name: string): TargetContent {
  return contents.get(name)?.length ? 'other' : 'empty';
}
