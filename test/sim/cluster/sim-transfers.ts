import { SwarmError } from '../../../common/errors.ts';
import { type Random, randomInt } from '../../../common/random.ts';
import type { Transfer, VolumeCopier } from '../../../manager/volumes/copier.ts';
import type { SimNetwork } from '../world/network.ts';
import type { SimProcess } from '../world/sim-process.ts';
import { Violation, type World } from '../world/world.ts';
import type { SimWorker } from './sim-worker.ts';

const CALL_MS = [1, 100] as const;
const PASS_MS = [10, 1_500] as const;
/** Some calls arrive late enough for another leader to have taken the move over. */
const LATE_MS = [1_000, 5_000] as const;
const LATE = 0.05;
const LOST_RESPONSE = 0.05;
const DISK_FULL = 0.03;

/** What the target of one transfer has on its disk. */
interface Staging {
  readonly transfer: Transfer;
  epoch: number;
  data?: readonly string[] | undefined;
  isFinal?: boolean;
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
  /** By `node/volume`: what a transfer last read there. An unchanged source may be overwritten. */
  readonly #sent = new Map<string, readonly string[]>();

  constructor(network: SimNetwork, workers: readonly SimWorker[]) {
    this.#world = network.world;
    this.#network = network;
    this.#workers = workers;
    this.#random = network.world.random();
  }

  /** The transfers whose staging directory still exists. */
  leftovers(): Transfer[] {
    return [...this.#stagings.values()].filter(({ data }) => data).map(({ transfer }) => transfer);
  }

  isInstalled({ id }: Transfer): boolean {
    return this.#stagings.get(id)?.isInstalled ?? false;
  }

  copierFor(caller: SimProcess): VolumeCopier {
    return {
      check: (transfer) => this.#call(caller, 'check', transfer, () => this.#check(transfer)),
      copy: async (transfer, { isFinal, onProgress }) => {
        let data: readonly string[] = [];
        await this.#call(caller, isFinal ? 'final' : 'copy', transfer, (staging) => {
          data = this.#read(transfer, isFinal);
          Object.assign(staging, { data: [], isFinal: false });
        });
        onProgress({ bytes: 0, totalBytes: data.length, files: 0, totalFiles: 1 });
        await this.#call(caller, 'copied', transfer, (staging) => {
          if (this.#random.float() < DISK_FULL)
            throw new SwarmError('SWM_RESOURCE_EXHAUSTED', 'disk full');
          Object.assign(staging, { data, isFinal });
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
    work: (staging: Staging) => void,
  ): Promise<void> {
    const isLate = this.#random.float() < LATE;
    const [least, most] = isLate ? LATE_MS : step === 'copied' ? PASS_MS : CALL_MS;
    return new Promise((resolve, reject) => {
      if (caller.ended) return;
      this.#world.schedule(randomInt(this.#random, least, most), () => {
        const log = (outcome: string) =>
          this.#world.log(
            caller.name,
            'transfer',
            `${step} ${transfer.id}@${transfer.epoch}: ${outcome}`,
          );
        try {
          this.#reach(caller.name, transfer.toNodeId);
          work(this.#fenced(transfer));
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

  #check(transfer: Transfer): void {
    this.#read(transfer, false);
    this.#requireVacant(transfer);
  }

  #read({ volume, fromNodeId, toNodeId }: Transfer, isFinal: boolean): readonly string[] {
    this.#reach(this.#worker(toNodeId).name, fromNodeId);
    const { volumes } = this.#worker(fromNodeId).engine;
    const data = volumes.contents.get(volume);
    if (!data) throw new SwarmError('SWM_NOT_FOUND', 'no such volume');
    if (!isFinal) return data;
    if (volumes.users(volume).some(({ state }) => state.status === 'running')) {
      throw new SwarmError('SWM_CONFLICT', 'a container runs with the volume');
    }
    this.#sent.set(`${fromNodeId}/${volume}`, data);
    return data;
  }

  #requireVacant({ volume, toNodeId }: Transfer): void {
    const data = this.#worker(toNodeId).engine.volumes.contents.get(volume);
    if (!data?.length || data === this.#sent.get(`${toNodeId}/${volume}`)) return;
    throw new SwarmError('SWM_CONFLICT', 'the target has such a volume');
  }

  #install(staging: Staging): void {
    const { transfer, data, isFinal, isInstalled } = staging;
    if (isInstalled) return;
    if (!data || !isFinal) throw new Violation(`${transfer.id} is installed without a final pass`);
    this.#requireVacant(transfer);
    this.#worker(transfer.toNodeId).engine.volumes.contents.set(transfer.volume, [...data]);
    Object.assign(staging, { data: undefined, isInstalled: true });
  }

  #discard(staging: Staging): void {
    const { id, volume, toNodeId } = staging.transfer;
    const { volumes } = this.#worker(toNodeId).engine;
    if (staging.isInstalled) {
      if (volumes.users(volume).some(({ state }) => state.status === 'running')) {
        throw new Violation(`${id} is discarded while a task runs with it`);
      }
      volumes.contents.delete(volume);
    }
    Object.assign(staging, { data: undefined, isInstalled: false });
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
