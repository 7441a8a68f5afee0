import type { Startable } from '../../common/async/startable.ts';
import type { Pacing } from '../../common/async/time-slices.ts';
import type { Logger } from '../../common/logger.ts';
import { objectsOverLimits } from '../admission/stored-problems.ts';
import type { Store } from '../store/types.ts';

export interface LimitLogComponents extends Pacing {
  readonly store: Pick<Store, 'view'>;
  readonly logger: Logger;
}

/** Logs, once per leadership, the stored objects that are over a limit. No request adds one. */
export class LimitLog implements Startable {
  readonly #components: LimitLogComponents;
  #running: Promise<void> = Promise.resolve();

  constructor(components: LimitLogComponents) {
    this.#components = components;
  }

  async start(): Promise<void> {
    const { store, logger } = this.#components;
    this.#running = objectsOverLimits(this.#components, (read) => store.view(read)).then(
      (problems) => {
        for (const problem of problems) logger.warn({ problem }, 'stored object is over a limit');
      },
      (err: unknown) => logger.error({ err }, 'failed to check stored objects against the limits'),
    );
  }

  stop(): Promise<void> {
    return this.#running;
  }
}
