import { type Deferred, deferred } from '../../../common/async/deferred.ts';
import type { StopOptions } from '../../engine/types.ts';
import type { TaskContainer } from './task-container.ts';

/**
 * The progress of a user's restart of one task. Its containers restart together, because they share the
 * main one's network namespace. Marks in their records let the next daemon finish the restart.
 */
export class TaskRestart {
  /** The task was stopped between the two runs, so its last exit is no result. */
  wasCancelled = false;
  readonly #main: TaskContainer;
  readonly #sidecars: readonly TaskContainer[];
  /** Set from a request until its marks are stored. */
  #requested: StopOptions | undefined;
  #response: Deferred<void> | undefined;

  constructor(main: TaskContainer, sidecars: readonly TaskContainer[]) {
    this.#main = main;
    this.#sidecars = sidecars;
  }

  get isInProgress(): boolean {
    return this.#requested !== undefined || this.#main.find()?.restart !== undefined;
  }

  /** Set until the main container has started again. */
  get #due(): StopOptions | undefined {
    const mark = this.#main.find()?.restart;
    return this.#requested ?? (mark?.isDue ? mark.stop : undefined);
  }

  /** See `Controller.restart`. Requests share a restart until its main container has started. */
  request(options: StopOptions, interrupt: () => void): Promise<void> | undefined {
    if (!this.#due) {
      if (!this.#main.isAlive) return undefined;
      this.#requested = options;
      interrupt();
    }
    this.#response ??= deferred();
    return this.#response.promise;
  }

  /** Marks the containers. Returns the options of their stop, if that is due. */
  async begin(signal: AbortSignal): Promise<StopOptions | undefined> {
    const stop = this.#due;
    if (!stop) return undefined;
    try {
      // A prune may have removed a completed sidecar, which the new namespace needs again.
      for (const one of this.#sidecars) if (!one.find()) await one.prepare(signal, () => {});
    } catch (error) {
      if (signal.aborted || !this.#requested) throw error;
      // Nothing has stopped yet, so only the request fails.
      this.#requested = undefined;
      this.reject(error);
      return undefined;
    }
    for (const one of [this.#main, ...this.#sidecars]) await one.markRestart(stop);
    this.#requested = undefined;
    return stop;
  }

  /** Answers the requests, unless a later one needs another restart. */
  resolve(): void {
    if (this.#requested) return;
    this.#response?.resolve();
    this.#response = undefined;
  }

  reject(error: unknown): void {
    this.#response?.reject(error);
    this.#response = undefined;
  }

  /** Call when the task is ready again. */
  async finish(): Promise<void> {
    for (const one of [...this.#sidecars, this.#main]) await one.markRestart(undefined);
  }

  /** Call when the task ends. */
  cancel(): Promise<void> {
    this.wasCancelled ||= this.#due !== undefined;
    this.#requested = undefined;
    return this.finish();
  }
}
