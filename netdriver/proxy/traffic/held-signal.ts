import { type FSWatcher, watch } from 'node:fs';
import type { Clock, Timer } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import type { Logger } from '../../../common/log/logger.ts';

const MIN_INTERVAL_MS = 100;

interface Components {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onHeld: () => void;
}

/** Watches the file that workers write when they hold a request, so that sleeping services need no polling. */
export class HeldSignal {
  readonly #components: Components;
  readonly #path: string;
  #watcher: FSWatcher | undefined;
  #pause: Timer | undefined;
  #isPending = false;

  constructor(components: Components, path: string) {
    this.#components = components;
    this.#path = path;
  }

  start(): void {
    if (this.#watcher) return;
    const warn = (error: unknown): void =>
      this.#components.logger.warn(
        { error: errorMessage(error) },
        'cannot watch for held requests, so sleeping services wake up to 2 s later; raise the fs.inotify limits',
      );
    try {
      this.#watcher = watch(this.#path, { persistent: false }, () => this.#emit()).on(
        'error',
        warn,
      );
    } catch (error) {
      warn(error);
    }
  }

  stop(): void {
    this.#watcher?.close();
    this.#pause?.cancel();
    this.#watcher = undefined;
    this.#pause = undefined;
  }

  #emit(): void {
    this.#isPending = this.#pause !== undefined;
    if (this.#isPending) return;
    this.#pause = this.#components.clock.setTimer(MIN_INTERVAL_MS, () => {
      this.#pause = undefined;
      if (this.#isPending) this.#emit();
    });
    this.#components.onHeld();
  }
}
