import type { StateMessage, Watch } from '../../../common/api/dashboard.ts';
import type { Diagnosis } from '../../../common/api/health/findings.ts';
import { sleep } from '../../../common/async/clock.ts';
import { Trigger } from '../../../common/async/trigger.ts';
import { RECHECK_MS } from './findings.ts';
import { RowChanges } from './row-changes.ts';
import type { Serialize } from './serializer.ts';
import type { SharedFeed } from './shared-feed.ts';
import type { RowSource } from './tables.ts';
import { type NodeReading, usageMessage } from './usage.ts';

/** Changes within this time become one batch. */
const COALESCE_MS = 200;

export interface Feeds {
  readonly findings: SharedFeed<Diagnosis>;
  readonly usage: SharedFeed<NodeReading>;
}

export interface PageComponents extends Feeds, RowSource {
  readonly serialize: Serialize;
  /** Resolves when the page can take more. */
  readonly send: (message: string) => Promise<void>;
}

/** One page's state stream. A slow page gets fewer messages, never a longer queue. */
export class PageStream {
  readonly #components: PageComponents;
  readonly #ended = new AbortController();
  readonly #changed = new Trigger();
  /** The latest unsent findings, and usage of each node. They overtake rows. */
  readonly #urgent = new Map<string, StateMessage>();
  #watch: Watch = {};
  #stopUsage: (() => void) | undefined;

  constructor(components: PageComponents) {
    this.#components = components;
  }

  get watch(): Watch {
    return this.#watch;
  }

  setWatch(watch: Watch): void {
    const wantsUsage = (watch.nodes || watch.serviceId) && !this.#ended.signal.aborted;
    this.#watch = watch;
    if (wantsUsage) {
      this.#stopUsage ??= this.#components.usage.subscribe({
        onValue: (reading) => this.#post(reading.nodeId, usageMessage(reading, this.#watch)),
        onError: (error) => this.end(error),
      });
    } else {
      this.#stopUsage?.();
      this.#stopUsage = undefined;
    }
  }

  end(reason: unknown): void {
    this.#ended.abort(reason);
    this.setWatch({});
  }

  /** Rejects with the reason for the end. */
  async run(): Promise<never> {
    const { manager, findings } = this.#components;
    const rows = new RowChanges(this.#components, this.#components.serialize);
    const stopRows = manager.subscribe(({ changes, restored }) => {
      if (restored) this.end(new Error('the manager loaded a snapshot'));
      for (const change of changes) rows.note(change);
      this.#changed.fire();
    });
    const postFindings = (diagnosis: Diagnosis) =>
      this.#post('findings', { type: 'findings', diagnosis });
    const stopFindings = findings.subscribe({
      onValue: postFindings,
      onError: (error) => this.end(error),
    });
    try {
      if (findings.latest) postFindings(findings.latest);
      while (!this.#urgent.has('findings')) await this.#changed.wait(this.#ended.signal);
      await this.#flush(rows);
      await this.#components.send(JSON.stringify({ type: 'synced' } satisfies StateMessage));
      return await this.#follow(rows);
    } finally {
      stopRows();
      stopFindings();
      this.end(new Error('the stream ended'));
    }
  }

  async #follow(rows: RowChanges): Promise<never> {
    const { clock } = this.#components;
    const { signal } = this.#ended;
    for (;;) {
      await sleep(clock, COALESCE_MS, signal);
      rows.noteVolatile();
      await this.#flush(rows);
      const timer = clock.setTimer(RECHECK_MS, () => this.#changed.fire());
      await this.#changed.wait(signal).finally(() => timer.cancel());
    }
  }

  async #flush(rows: RowChanges): Promise<void> {
    await this.#sendUrgent();
    for await (const message of rows.messages()) {
      await this.#components.send(message);
      await this.#sendUrgent();
    }
  }

  async #sendUrgent(): Promise<void> {
    this.#ended.signal.throwIfAborted();
    for (const key of [...this.#urgent.keys()]) {
      const message = this.#urgent.get(key) as StateMessage;
      this.#urgent.delete(key);
      await this.#components.send(this.#components.serialize(message));
    }
  }

  #post(key: string, message: StateMessage): void {
    this.#urgent.set(key, message);
    this.#changed.fire();
  }
}
