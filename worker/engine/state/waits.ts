import { onAbort } from '../../../common/async/abort.ts';
import { conflict, type SwarmError } from '../../../common/base/errors.ts';

/** A container's pending operations of one kind, which can be cancelled together. */
export class Waits {
  readonly #pending = new Set<AbortController>();

  /** `signal` aborts on the next `cancel`, or when `outer` does. Call `end` when done. */
  begin(outer?: AbortSignal): { signal: AbortSignal; end(): void } {
    const wait = new AbortController();
    const forget = outer && onAbort(outer, () => wait.abort(outer.reason));
    this.#pending.add(wait);
    const end = () => {
      forget?.();
      this.#pending.delete(wait);
    };
    return { signal: wait.signal, end };
  }

  async run<T>(action: (signal: AbortSignal) => Promise<T>, outer?: AbortSignal): Promise<T> {
    const { end, signal } = this.begin(outer);
    try {
      return await action(signal);
    } finally {
      end();
    }
  }

  cancel(id: string, cause: 'stopped' | 'removed'): void {
    for (const wait of this.#pending) wait.abort(cancelledMount(id, cause));
  }
}

function cancelledMount(container: string, cause: 'stopped' | 'removed'): SwarmError {
  return conflict(`container ${container} was ${cause} while waiting for a mounted filesystem`);
}
