import { SwarmError } from '../../../common/base/errors.ts';
import { type Random, randomInt } from '../../../common/base/random.ts';
import type { KeptCopyPort } from '../../../common/data/kept-copies.ts';
import { KeptVolumes } from '../../../worker/engine/data/kept/kept-volumes.ts';
import type { SimNetwork } from '../world/network.ts';
import type { SimProcess } from '../world/sim-process.ts';
import type { SimWorker } from './sim-worker.ts';

const CALL_MS = 20;
/** Long enough for the oracle to see most duplicates, and for other steps to race a comparison. */
const SCAN_MS = 400;
const LOST_RESPONSE = 0.02;

/** Connects managers to the product's `KeptVolumes` on simulated disks. A call takes effect even if its caller has died. */
export class SimKeptCopies {
  readonly #network: SimNetwork;
  readonly #workers: readonly SimWorker[];
  readonly #daemons = new WeakMap<SimProcess, KeptVolumes>();
  #random: Random | undefined;

  constructor(network: SimNetwork, workers: readonly SimWorker[]) {
    this.#network = network;
    this.#workers = workers;
  }

  portFor(caller: SimProcess): KeptCopyPort {
    return (nodeId, signal) => {
      const call = <T>(step: string, work: (kept: KeptVolumes, worker: SimWorker) => Promise<T>) =>
        new Promise<T>((resolve, reject) => {
          if (caller.ended) return;
          signal.addEventListener('abort', () => reject(signal.reason), { once: true });
          const { world } = this.#network;
          world.schedule(
            randomInt(this.#dice, 1, step === 'scan' ? SCAN_MS : CALL_MS),
            async () => {
              try {
                const worker = this.#reach(caller.name, nodeId);
                const result = await work(this.#keptVolumes(worker), worker);
                world.log(worker.name, 'kept', step);
                if (this.#dice.float() < LOST_RESPONSE)
                  throw new SwarmError('SWM_TIMEOUT', 'no response');
                caller.deliver(() => resolve(result));
              } catch (error) {
                if (!(error instanceof SwarmError)) return world.fail(error);
                caller.deliver(() => reject(error));
              }
            },
          );
        });
      return {
        measure: (name) =>
          call('measure', (kept, worker) =>
            kept.measure(name).finally(() => worker.flushVolumes()),
          ),
        scan: (...args) => call('scan', (kept) => kept.scan(...args)),
        pin: (...args) => call('pin', (kept) => kept.pin(...args)),
        unpin: (pinId) => call('unpin', (kept) => kept.unpin(pinId)),
        remove: (ref, reason) =>
          call(`removed ${reason.kind} ${ref.name}`, async (kept, worker) => {
            if (reason.kind === 'confirmed') await worker.freeVolume(ref.name);
            await kept.remove(ref, reason);
            await worker.flushVolumes();
          }),
      };
    };
  }

  #keptVolumes({ engine, process }: SimWorker): KeptVolumes {
    const volumes = engine.volumes.disk;
    const scan = async (name: string, withContent: boolean) => {
      const log = volumes.contents.get(name) ?? [];
      const text = JSON.stringify(log);
      return { fingerprint: text, layout: `${log.length}`, digest: withContent ? text : '' };
    };
    const kept =
      this.#daemons.get(process!) ??
      new KeptVolumes({
        clock: process!.clock,
        volumes,
        files: { scan, stampedAt: async () => 0 },
      });
    this.#daemons.set(process!, kept);
    return kept;
  }

  #reach(from: string, nodeId: string): SimWorker {
    const to = this.#workers.find((each) => each.isMember && each.nodeId === nodeId);
    if (to?.running && this.#network.isOpen(from, to.name) && this.#network.isOpen(to.name, from))
      return to;
    throw new SwarmError('SWM_UNAVAILABLE', `${nodeId} is unreachable`);
  }

  /** Lazy, so that runs without kept copies draw the same numbers. */
  get #dice(): Random {
    this.#random ??= this.#network.world.random();
    return this.#random;
  }
}
