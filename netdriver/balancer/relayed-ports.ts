import type { Netns } from '../kernel/types.ts';
import { isRelayed, type PlanChange, type PortRelay, type PublishedPort } from './types.ts';

/** Tells the PROXY protocol relay about the services that it serves, and only when one of those changes. */
export class RelayedPorts {
  readonly #relay: PortRelay;
  readonly #netns: Netns;
  /**
   * A service stays here after it stops using the PROXY protocol, because the relay ends its connections to the
   * backends that it is no longer told about.
   */
  readonly #services = new Map<string, readonly PublishedPort[]>();
  /** The services of the first plan: a previous run's relay may have connections to any of them. */
  readonly #inherited = new Set<string>();
  #isTold = false;
  #isFirst = true;

  constructor(relay: PortRelay, netns: Netns) {
    this.#relay = relay;
    this.#netns = netns;
  }

  async apply({ base, services }: PlanChange): Promise<void> {
    for (const [id, plan] of services) {
      const isServed = plan?.ports.some(isRelayed);
      if (isServed) this.#inherited.delete(id);
      else if (this.#isFirst) this.#inherited.add(id);
      else if (!this.#services.has(id)) continue;
      if (plan) this.#services.set(id, plan.ports);
      else this.#services.delete(id);
      this.#isTold = false;
    }
    if (this.#isTold) return;
    const ports = [...this.#services.values()].flat();
    const inUse = await this.#relay.apply({ netns: this.#netns, scheduler: base.scheduler, ports });
    this.#isTold = true;
    this.#isFirst = false;
    if (inUse) this.#dropUnused(inUse);
  }

  async clear(): Promise<void> {
    await this.#relay.apply({ netns: this.#netns, scheduler: 'rr', ports: [] });
  }

  #dropUnused(inUse: ReadonlySet<string>): void {
    for (const id of this.#inherited) {
      const backends = (this.#services.get(id) ?? []).flatMap((port) => port.backends);
      if (backends.some(({ ip }) => inUse.has(ip))) continue;
      this.#inherited.delete(id);
      this.#services.delete(id);
    }
  }
}
