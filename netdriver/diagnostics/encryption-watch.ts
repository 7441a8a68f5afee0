import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TriggerLoop } from '../../common/async/trigger-loop.ts';
import { errorMessage } from '../../common/base/errors.ts';
import type { Encryption } from '../../common/docker/networks/network-options.ts';
import type { Logger } from '../../common/log/logger.ts';

const LOOK_MS = 60_000;

/** Whether a packet came back from a node of an encrypted network. There, none travels in clear. */
export interface EncryptedProbe {
  readonly encryption: Encryption;
  readonly nodeId: string;
  readonly passes: boolean;
}

export interface EncryptionWatchComponents {
  readonly clock: Clock;
  readonly logger: Logger;
  /** Sends a packet to each node with which this one shares an encrypted network. */
  readonly tryAll: () => Promise<readonly EncryptedProbe[]>;
}

/** Remembers since when this node and each other one exchange encrypted packets, or fail to. */
export class EncryptionWatch implements Startable {
  readonly #components: EncryptionWatchComponents;
  readonly #loop: TriggerLoop;
  #known = new Map<string, { readonly passes: boolean; readonly since: number }>();

  constructor(components: EncryptionWatchComponents) {
    this.#components = components;
    this.#loop = new TriggerLoop(components, {
      act: async () => {
        await this.look();
        this.#loop.fireIn(LOOK_MS);
      },
      retryMs: LOOK_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'cannot probe encrypted networks'),
    });
  }

  start(): Promise<void> {
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  async look(): Promise<void> {
    const crossings = await this.#components.tryAll();
    for (const crossing of crossings) this.since(crossing);
    // Who shares no such network any more begins anew.
    const present = new Set(crossings.map(keyOf));
    this.#known = new Map([...this.#known].filter(([key]) => present.has(key)));
  }

  /** When this node first found it as it has just found it. */
  since(crossing: EncryptedProbe): Date {
    const key = keyOf(crossing);
    const { passes } = crossing;
    const before = this.#known.get(key);
    const found =
      before?.passes === passes ? before : { passes, since: this.#components.clock.now() };
    this.#known.set(key, found);
    return new Date(found.since);
  }
}

function keyOf({ encryption, nodeId }: EncryptedProbe): string {
  return `${encryption} ${nodeId}`;
}
