import type { Clock } from '../../../../common/async/clock.ts';
import type { ContainerdClient } from '../../containerd/client.ts';
import { createLease, deleteLease } from '../../containerd/lease.ts';
import { isDiskFull } from '../store/disk-full.ts';
import { isFinal } from './retries.ts';

/** A rejected task is replaced within seconds, and a person tries again within minutes. */
const KEPT_MS = 10 * 60_000;

interface Components {
  readonly client: ContainerdClient;
  readonly clock: Clock;
  readonly newLeaseId: () => string;
}

/** Leases that outlast a pull which was cut off, so that the next one goes on with what has come. */
export class PullLeases {
  readonly #parts: Components;
  /** The digest of its image, by the name of a lease. */
  readonly #kept = new Map<string, string>();

  constructor(components: Components) {
    this.#parts = components;
  }

  /** As `withLease`, for a pull of the manifest or index with this digest. */
  async run<T>(digest: string, pull: (lease: string) => Promise<T>): Promise<T> {
    const { client, clock, newLeaseId } = this.#parts;
    const lease = newLeaseId();
    await createLease(client, lease, clock.now());
    let isOver = true;
    try {
      return await pull(lease);
    } catch (error) {
      isOver = isFinal(error);
      if (isDiskFull(error)) await this.releaseAll();
      throw error;
    } finally {
      this.#kept.set(lease, digest);
      if (isOver) await this.#releaseOf(digest);
      else clock.setTimer(KEPT_MS, () => void this.#release(lease));
    }
  }

  /** When room is wanted, and before this process ends: the next one would not know of them. */
  async releaseAll(): Promise<void> {
    await Promise.all([...this.#kept.keys()].map((lease) => this.#release(lease)));
  }

  async #releaseOf(digest: string): Promise<void> {
    for (const [lease, of] of this.#kept) if (of === digest) await this.#release(lease);
  }

  async #release(lease: string): Promise<void> {
    if (this.#kept.delete(lease)) await deleteLease(this.#parts.client, lease);
  }
}
