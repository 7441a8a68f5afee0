import type { LogMessage } from '../../../proto/gen/swarm/logs.ts';
import { Trigger } from '../../async/trigger.ts';

const BATCH_LINES = 200;
const BATCH_BYTES = 256 * 1024;

/** One source of a merge, whose lines come in order. */
export interface LogLane {
  /** Resolves when the reader has taken them, so a slow reader slows the source down. */
  push(lines: readonly LogMessage[]): Promise<void>;
  /** The source has sent its backlog, or is late: the others no longer wait for it. */
  release(): void;
}

interface Queue {
  lines: readonly LogMessage[];
  next: number;
  isAwaited: boolean;
  readonly onTaken: (() => void)[];
}

/** Merges logs by time: those of a node's containers, and those of several nodes. */
export class LogMerge {
  /** Those that have lines, or are awaited. */
  readonly #queues = new Set<Queue>();
  /** Latest first. */
  readonly #deferred: { notBefore: number; open: () => void }[] = [];
  readonly #changed = new Trigger();
  #closed: { error: unknown } | undefined;

  lane(): LogLane {
    const queue: Queue = { lines: [], next: 0, isAwaited: true, onTaken: [] };
    this.#queues.add(queue);
    return {
      push: async (lines) => {
        if (this.#closed || lines.length === 0) return;
        queue.lines = queue.lines.length > 0 ? [...queue.lines, ...lines] : lines;
        this.#queues.add(queue);
        this.#changed.fire();
        await new Promise<void>((resolve) => queue.onTaken.push(resolve));
      },
      release: () => {
        queue.isAwaited = false;
        if (queue.lines.length === 0) this.#queues.delete(queue);
        this.#changed.fire();
      },
    };
  }

  /** Calls `open` when the merge reaches that time, so that only overlapping logs are open at once. */
  defer(notBefore: number, open: () => void): void {
    const at = this.#deferred.findLastIndex((other) => other.notBefore > notBefore) + 1;
    this.#deferred.splice(at, 0, { notBefore, open });
    this.#changed.fire();
  }

  /** Ends the reading after the queued lines, with `error` if there is one. */
  close(error?: unknown): void {
    this.#closed ??= { error };
    this.#deferred.length = 0;
    for (const queue of this.#queues) {
      queue.isAwaited = false;
      if (queue.lines.length === 0) this.#queues.delete(queue);
      for (const resolve of queue.onTaken.splice(0)) resolve();
    }
    this.#changed.fire();
  }

  /** Batches of lines. The only empty one marks the end of the backlog. */
  async *read(signal: AbortSignal): AsyncGenerator<LogMessage[]> {
    for (let isCaughtUp = false; ; ) {
      signal.throwIfAborted();
      const batch = this.#take();
      if (batch.length > 0) yield batch;
      else if (!isCaughtUp && this.#queues.size === 0) {
        isCaughtUp = true;
        yield [];
      } else if (!this.#closed) await this.#changed.wait(signal);
      else if (this.#closed.error === undefined) return;
      else throw this.#closed.error;
    }
  }

  #take(): LogMessage[] {
    const batch: LogMessage[] = [];
    for (let bytes = 0; batch.length < BATCH_LINES && bytes < BATCH_BYTES; ) {
      let first: { queue: Queue; line: LogMessage } | undefined;
      for (const queue of this.#queues) {
        const line = queue.lines[queue.next];
        if (!line) return batch;
        if (!first || compare(line, first.line) < 0) first = { queue, line };
      }
      const due = this.#deferred.at(-1);
      if (due && (!first || due.notBefore <= timeOf(first.line))) this.#deferred.pop()?.open();
      else if (!first) break;
      else {
        batch.push(first.line);
        bytes += first.line.data.length;
        this.#advance(first.queue);
      }
    }
    return batch;
  }

  #advance(queue: Queue): void {
    if (++queue.next < queue.lines.length) return;
    queue.lines = [];
    queue.next = 0;
    if (!queue.isAwaited) this.#queues.delete(queue);
    for (const resolve of queue.onTaken.splice(0)) resolve();
  }
}

function timeOf({ timestamp }: LogMessage): number {
  return timestamp?.getTime() ?? 0;
}

function compare(a: LogMessage, b: LogMessage): number {
  return timeOf(a) - timeOf(b) || a.timestampNs - b.timestampNs;
}
