import type { Logger } from 'pino';

/** Rollback steps, run in reverse order when a sequence fails midway. */
export class UndoStack {
  readonly #logger: Logger | undefined;
  readonly #steps: (() => unknown)[] = [];

  constructor(components: { logger?: Logger } = {}) {
    this.#logger = components.logger;
  }

  push(step: () => unknown): void {
    this.#steps.push(step);
  }

  /** Runs every step and never throws: the error that caused the rollback matters more. */
  async unwind(): Promise<void> {
    for (const step of this.#steps.splice(0).reverse()) {
      try {
        await step();
      } catch (error) {
        this.#logger?.warn({ err: error }, 'rollback step failed');
      }
    }
  }
}

/**
 * Runs `fn`; if it throws, unwinds the steps that it pushed and rethrows. Failed steps are not logged:
 * use this where the next start removes leftovers.
 */
export async function undoing<T>(fn: (undo: UndoStack) => Promise<T>): Promise<T> {
  const undo = new UndoStack();
  try {
    return await fn(undo);
  } catch (error) {
    await undo.unwind();
    throw error;
  }
}

/** Runs all steps in order, continuing after a failure, and then throws the first error. */
export async function allOf(steps: readonly (() => Promise<unknown>)[]): Promise<void> {
  const failures: unknown[] = [];
  for (const step of steps) {
    try {
      await step();
    } catch (error) {
      failures.push(error);
    }
  }
  if (failures.length > 0) throw failures[0];
}
