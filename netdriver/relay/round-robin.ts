import { createHash } from 'node:crypto';
import { clientSlots } from '../balancer/client-slots.ts';
import type { Backend, BalancerScheduler, PublishedPort } from '../balancer/types.ts';

/** Selects a backend for a relayed port, as the kernel does for other ports. */
export class RoundRobin {
  /** Each backend has as many slots as its weight. With source hashing, the client's hash selects the slot. */
  readonly #slots: readonly Backend[];
  readonly #scheduler: BalancerScheduler;
  #next = 0;

  constructor({ backends }: PublishedPort, scheduler: BalancerScheduler) {
    this.#scheduler = scheduler;
    const live = backends.filter(({ weight, backup }) => weight > 0 && !backup);
    const byIp = new Map(live.map((backend) => [backend.ip, backend]));
    this.#slots =
      scheduler === 'sh' && live.length > 0
        ? clientSlots(live).flatMap((ip) => byIp.get(ip) ?? [])
        : live.flatMap((backend) => Array<Backend>(backend.weight).fill(backend));
  }

  /** Undefined if no backend accepts connections. */
  take(client: string): Backend | undefined {
    const number = this.#scheduler === 'sh' ? hashOf(client) : this.#next++;
    return this.#slots[number % this.#slots.length];
  }
}

/** The same on every node. */
function hashOf(client: string): number {
  return createHash('sha256').update(client).digest().readUInt32BE(0);
}
