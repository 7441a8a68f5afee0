import { type Clock, sleep } from '../../common/async/clock.ts';
import { Trigger } from '../../common/async/trigger.ts';
import { errorMessage, isSwarmError } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { EngineApi, EngineEvent } from '../engine/types.ts';

/** With the longest names, a request stays below the RPC's message limit. */
const BATCH_MAX = 500;
const RETRY_MS = 1_000;
/** Anonymous volumes come and go with their containers, and have no claims. */
const ANONYMOUS_NAME = /^[0-9a-f]{64}$/;

export interface RemovedVolumesComponents {
  readonly engine: Pick<EngineApi, 'volumes'>;
  readonly clock: Clock;
  readonly logger: Logger;
}

/**
 * Reports removed volumes to the leader, which ends their claims. The queue is in memory: if it is
 * lost, the claim stays and a pinned task fails with the remedy, which is the safe direction.
 */
export class RemovedVolumes {
  readonly #components: RemovedVolumesComponents;
  readonly #pending = new Set<string>();
  readonly #added = new Trigger();

  constructor(components: RemovedVolumesComponents) {
    this.#components = components;
  }

  note({ type, action, id }: EngineEvent): void {
    if (type !== 'volume' || action !== 'destroy' || ANONYMOUS_NAME.test(id)) return;
    this.#pending.add(id);
    this.#added.fire();
  }

  /** Runs for the length of a session. */
  async run(send: (names: string[]) => Promise<unknown>, signal: AbortSignal): Promise<never> {
    const { clock, logger } = this.#components;
    for (;;) {
      while (this.#pending.size === 0) await this.#added.wait(signal);
      const names = this.#takeBatch();
      try {
        if (names.length > 0) await send(names);
      } catch (error) {
        // An older leader has no claims.
        if (isSwarmError(error, 'SWM_NOT_IMPLEMENTED')) continue;
        for (const name of names) this.#pending.add(name);
        signal.throwIfAborted();
        logger.warn({ err: errorMessage(error) }, 'failed to report removed volumes, retrying');
        await sleep(clock, RETRY_MS, signal);
      }
    }
  }

  /** Leaves out volumes that exist again, since their claims cover new data. */
  #takeBatch(): string[] {
    const names = [...this.#pending].slice(0, BATCH_MAX);
    for (const name of names) this.#pending.delete(name);
    const existing = new Set(this.#components.engine.volumes.list().map(({ name }) => name));
    return names.filter((name) => !existing.has(name));
  }
}
