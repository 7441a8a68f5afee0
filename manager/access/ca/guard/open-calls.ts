import { RetryLater } from './retry-later.ts';

/** A node has five streams, one more for each reader of its logs, and a call now and then. */
const CALLS_PER_NODE = 1_000;

/**
 * The calls under way. Whoever lost the right to make a call is not only let in no more, but also loses
 * the streams that it has.
 */
export class OpenCalls {
  readonly #calls = new Set<OpenCall>();
  readonly #counts = new Map<string, number>();

  /** Returns what is to be called when the call is over. Throws `RetryLater` when its node has too many. */
  add(call: OpenCall): () => void {
    const { nodeId } = call;
    const count = this.#counts.get(nodeId) ?? 0;
    if (nodeId !== '' && count >= CALLS_PER_NODE) {
      throw new RetryLater(`node ${nodeId} has ${count} calls in progress`, 1_000);
    }
    this.#calls.add(call);
    this.#counts.set(nodeId, count + 1);
    return () => this.#remove(call);
  }

  /** To be called when the rights of nodes have changed. Each call is ended at most once. */
  review(): void {
    for (const call of [...this.#calls]) {
      const reason = call.objection();
      if (reason !== undefined && this.#remove(call)) call.end(reason);
    }
  }

  /** False when the call was over before. */
  #remove(call: OpenCall): boolean {
    if (!this.#calls.delete(call)) return false;
    const rest = (this.#counts.get(call.nodeId) ?? 1) - 1;
    if (rest > 0) this.#counts.set(call.nodeId, rest);
    else this.#counts.delete(call.nodeId);
    return true;
  }

  get size(): number {
    return this.#calls.size;
  }
}

export interface OpenCall {
  /** Whose calls are counted together; '' where they are not. */
  readonly nodeId: string;
  /** Why the call may not go on; undefined while it may. */
  readonly objection: () => Error | undefined;
  readonly end: (reason: Error) => void;
}
