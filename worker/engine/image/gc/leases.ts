import type { Clock } from '../../../../common/async/clock.ts';
import { imageKey } from '../../../../common/docker/images/keys.ts';
import { IMAGE_GC_LIMITS, UPLOAD_LIMITS } from '../../../../common/limits/image.ts';
import { checkLimit } from '../../../../common/limits/limit.ts';

interface Lease {
  readonly stack: string;
  /** The `imageKey`s that the client named. */
  readonly named: ReadonlySet<string>;
  /** Those of the images that were built or uploaded for the stack meanwhile. */
  readonly arrived: Set<string>;
  readonly expiresAt: number;
}

/** Protects the images of running deploys, which no spec names yet. Clients renew them after a restart. */
export class ImageLeases {
  readonly #clock: Clock;
  readonly #leases = new Map<string, Lease>();

  constructor(components: { clock: Clock }) {
    this.#clock = components.clock;
  }

  /** Creates or renews a lease. Without references, ends it. */
  set(stack: string, id: string, references: readonly string[]): void {
    const name = `${stack}/${id}`;
    if (references.length === 0) return void this.#leases.delete(name);
    const known = this.#leases.get(name);
    if (!known) {
      checkLimit(IMAGE_GC_LIMITS.leases, 'image leases', this.#of(stack).length + 1);
      // A deployer's pattern can match any number of stack names.
      const explicit = this.#live().filter((lease) => lease.stack !== '');
      checkLimit(IMAGE_GC_LIMITS.allLeases, 'image leases', explicit.length + 1);
    }
    this.#leases.set(name, {
      stack,
      named: new Set(references.map(imageKey)),
      arrived: known?.arrived ?? new Set(),
      expiresAt: this.#clock.monotonic() + IMAGE_GC_LIMITS.leaseTimeout.max * 1000,
    });
  }

  /** Call it before the image is stored. A client without a lease gets an implicit one. */
  addArrival(stack: string, imageId: string): void {
    const key = imageKey(imageId);
    const open = this.#of(stack);
    for (const { arrived } of open) arrived.add(key);
    if (open.length > 0) return;
    const expiresAt = this.#clock.monotonic() + UPLOAD_LIMITS.retention.max * 1000;
    this.#leases.set(imageId, { stack: '', named: new Set(), arrived: new Set([key]), expiresAt });
  }

  /** Call it when a spec names the image: its deploy has been sent. */
  onDeployed(imageId: string): void {
    this.#leases.delete(imageId);
    for (const { arrived } of this.#leases.values()) arrived.delete(imageKey(imageId));
  }

  covers(keys: readonly string[]): boolean {
    return this.#live().some(({ arrived, named }) =>
      keys.some((key) => named.has(key) || arrived.has(key)),
    );
  }

  #of(stack: string): Lease[] {
    return this.#live().filter((lease) => lease.stack === stack);
  }

  #live(): Lease[] {
    for (const [name, { expiresAt }] of this.#leases)
      if (expiresAt <= this.#clock.monotonic()) this.#leases.delete(name);
    return [...this.#leases.values()];
  }
}
