import type { Clock } from '../../common/async/clock.ts';
import { Semaphore } from '../../common/async/semaphore.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Logger } from '../../common/log/logger.ts';
import { TABLE } from '../base/names.ts';
import type { DirectTrafficApi } from '../base/types.ts';
import type { Kernel } from '../kernel/types.ts';
import { DIRECT_TRAFFIC_CHAIN, familiesOf, includesDirect } from './rules/direct-traffic.ts';
import type { Sandbox } from './sandbox.ts';
import type { Wiring } from './wiring.ts';

/** A connection can end without an inbound packet. Failures are retried after as long. */
const RESCAN_MS = 30_000;
/** Each job runs nft or conntrack. */
const CONCURRENT_JOBS = 2;

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly kernel: Pick<Kernel, 'nftCounts' | 'openConnections'>;
  readonly wiring: Pick<Wiring, 'countDirectTraffic'>;
  readonly sandboxOf: (containerId: string) => Sandbox | undefined;
}

interface Watch {
  packets: number;
  /** Whether a connection may be open; undefined if unknown. */
  isOpen: boolean | undefined;
  scanAt: number;
  isScanning: boolean;
}

/**
 * A packet counter sees every call, however short. Only conntrack knows of silent connections, and
 * listing it walks the host's whole table, so that happens once each time the counter stops.
 */
export class DirectTraffic implements DirectTrafficApi {
  readonly #components: Components;
  readonly #watches = new WeakMap<Sandbox, Watch>();
  readonly #jobs = new Semaphore(CONCURRENT_JOBS);

  constructor(components: Components) {
    this.#components = components;
  }

  read(containerId: string): boolean | undefined {
    const sandbox = this.#components.sandboxOf(containerId);
    if (!sandbox || familiesOf(sandbox).length === 0) return undefined;
    const watch = this.#watches.get(sandbox) ?? {
      packets: 0,
      isOpen: undefined,
      scanAt: 0,
      isScanning: false,
    };
    this.#watches.set(sandbox, watch);
    const packets = this.#packets(sandbox);
    if (packets !== undefined && packets !== watch.packets) {
      Object.assign(watch, { packets, isOpen: true, scanAt: 0 });
      return true;
    }
    // Without the counter, a connection may open unnoticed.
    if (packets === undefined) watch.isOpen = undefined;
    const isDue = watch.isOpen !== false && this.#components.clock.monotonic() >= watch.scanAt;
    if (isDue && !watch.isScanning) {
      watch.isScanning = true;
      this.#run(sandbox, () => this.#scan(sandbox, watch));
    }
    return watch.isOpen;
  }

  unwatch(containerId: string): void {
    const sandbox = this.#components.sandboxOf(containerId);
    if (!sandbox || !this.#watches.delete(sandbox)) return;
    this.#run(sandbox, () => this.#reconcileRules(sandbox));
  }

  /** Undefined while a counter is missing. */
  #packets(sandbox: Sandbox): number | undefined {
    try {
      let sum = 0;
      for (const family of familiesOf(sandbox)) {
        const counts = this.#components.kernel.nftCounts(sandbox.netns, `${family} ${TABLE}`);
        const packets = counts.get(DIRECT_TRAFFIC_CHAIN);
        if (packets === undefined) return undefined;
        sum += packets;
      }
      return sum;
    } catch {
      return undefined; // The container has exited, and its namespace is gone.
    }
  }

  async #scan(sandbox: Sandbox, watch: Watch): Promise<void> {
    const { clock, kernel } = this.#components;
    const { packets } = watch;
    watch.scanAt = clock.monotonic() + RESCAN_MS;
    try {
      if (watch.isOpen === undefined) await this.#reconcileRules(sandbox);
      const connections = await kernel.openConnections(sandbox.netns);
      if (watch.packets === packets) watch.isOpen = includesDirect(sandbox, connections);
    } finally {
      watch.isScanning = false;
    }
  }

  #reconcileRules(sandbox: Sandbox): Promise<void> {
    return this.#components.wiring.countDirectTraffic(sandbox, this.#watches.has(sandbox));
  }

  #run(sandbox: Sandbox, job: () => Promise<void>): void {
    const { logger, sandboxOf } = this.#components;
    this.#jobs.run(job).catch((error: unknown) => {
      if (sandboxOf(sandbox.id) !== sandbox) return;
      logger.warn(
        { containerId: sandbox.id, err: errorMessage(error) },
        'cannot watch the direct traffic of a task',
      );
    });
  }
}
