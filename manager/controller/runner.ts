import { type BackoffPolicy, backoffMs } from '../../common/async/backoff.ts';
import { sleep, type Timer } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { TimeSlices } from '../../common/async/time-slices.ts';
import { Trigger } from '../../common/async/trigger.ts';
import { errorMessage, isSwarmError } from '../../common/base/errors.ts';
import { nodeName } from '../model/nodes/node-name.ts';
import { uniqueName } from '../store/kinds.ts';
import type { ReadTx, StoreChange } from '../store/types.ts';
import type { Attempt, Controller, ControllerComponents, Key } from './controller.ts';

const DEFAULT_BACKOFF: BackoffPolicy = { initialMs: 1_000, maxMs: 60_000 };

export interface ControllerStats {
  readonly name: string;
  /** Keys that are due and have not started. */
  readonly queueDepth: number;
  /** Keys whose last attempt failed. */
  readonly failingKeys: number;
  readonly attempts: number;
  readonly errors: number;
  /** The total duration of the finished attempts. */
  readonly durationMs: number;
}

/** A key that is queued, running or waiting for a timer. Times are monotonic. */
interface Entry {
  readonly key: Key;
  running?: AbortController | undefined;
  /** It was enqueued since its last attempt began. */
  isDirty: boolean;
  timer?: Timer | undefined;
  failures: number;
  /** A change may be the fix, so it cuts the backoff short, but only to the initial delay. */
  notBefore: number;
}

/** Runs a controller: the initial pass, deduplication, wake-ups, backoff, yielding and stopping. */
export class ControllerRunner implements Startable {
  readonly name: string;
  readonly #components: ControllerComponents;
  readonly #controller: Controller;
  readonly #slices: TimeSlices;
  readonly #entries = new Map<string, Entry>();
  readonly #queue = new Set<Entry>();
  readonly #trigger = new Trigger();
  readonly #stopping = new AbortController();
  readonly #inFlight = new Set<Promise<void>>();
  readonly #unsubscribes: (() => void)[] = [];
  readonly #totals = { attempts: 0, errors: 0, durationMs: 0 };

  constructor(components: ControllerComponents, controller: Controller) {
    this.name = controller.name;
    this.#components = components;
    this.#controller = controller;
    this.#slices = new TimeSlices(components, controller.name);
  }

  async start(): Promise<void> {
    const { store } = this.#components;
    let tx = this.#initialPass();
    const unsubscribe = store.subscribe(({ changes, restored }) => {
      if (restored) tx = this.#initialPass();
      this.#onChanges(changes, tx);
    });
    this.#unsubscribes.push(unsubscribe);
    if (this.#controller.watch) this.#unsubscribes.push(this.#controller.watch(this.#enqueue));
    const dispatching = this.#dispatch(this.#stopping.signal).catch((error) => {
      if (!this.#stopping.signal.aborted) throw error;
    });
    this.#inFlight.add(dispatching);
  }

  /** Resolves when the running attempts have ended. */
  async stop(): Promise<void> {
    const reason = new Error('the controller was stopped');
    this.#stopping.abort(reason);
    for (const unsubscribe of this.#unsubscribes.splice(0)) unsubscribe();
    for (const { timer, running } of this.#entries.values()) {
      timer?.cancel();
      running?.abort(reason);
    }
    await Promise.all(this.#inFlight);
  }

  stats(): ControllerStats {
    const failingKeys = [...this.#entries.values()].filter(({ failures }) => failures > 0).length;
    return { name: this.name, queueDepth: this.#queue.size, failingKeys, ...this.#totals };
  }

  /** Returns the view of the committed state, which stays current until the next restore. */
  #initialPass(): ReadTx {
    const tx = this.#components.store.view((committed) => committed);
    this.#enqueue(this.#controller.initialKeys(tx));
    return tx;
  }

  #onChanges(changes: readonly StoreChange[], tx: ReadTx): void {
    const { logger } = this.#components;
    for (const change of changes) {
      try {
        const keys = this.#controller.keysOf(change, tx);
        if (keys.length > 0) this.#enqueue(keys);
      } catch (error) {
        // The commit's other changes must still be seen.
        this.#totals.errors++;
        const key = { kind: change.kind, id: change.object.id };
        logger.error(this.#describe(key, error), 'failed to map a change to keys');
      }
    }
  }

  readonly #enqueue = (keys: Iterable<Key>): void => {
    for (const key of keys) {
      const text = formatKey(key);
      const entry = this.#entries.get(text) ?? { key, isDirty: false, failures: 0, notBefore: 0 };
      this.#entries.set(text, entry);
      if (entry.running && this.#controller.isSuperseded?.(key))
        entry.running.abort(new Error('the attempt was superseded'));
      if (entry.isDirty) continue;
      entry.isDirty = true;
      if (!entry.running) this.#scheduleDirty(entry);
    }
  };

  #scheduleDirty(entry: Entry): void {
    const isBackingOff = entry.failures > 0 && entry.notBefore > this.#components.clock.monotonic();
    if (isBackingOff) this.#queueAt(entry, entry.notBefore);
    else this.#queueNow(entry);
  }

  #queueNow(entry: Entry): void {
    entry.timer?.cancel();
    entry.timer = undefined;
    entry.isDirty = true;
    this.#queue.add(entry);
    this.#trigger.fire();
  }

  #queueAt(entry: Entry, time: number): void {
    const { clock } = this.#components;
    entry.timer?.cancel();
    if (this.#stopping.signal.aborted) return;
    entry.timer = clock.setTimer(time - clock.monotonic(), () => this.#queueNow(entry));
  }

  /** Starts the queued keys in order. Rejects when the runner stops. */
  async #dispatch(signal: AbortSignal): Promise<never> {
    const { clock } = this.#components;
    const { debounceMs = 0, throttleMs = 0, isSerial } = this.#controller;
    let throttledUntil = -Infinity;
    for (;;) {
      while (this.#queue.size === 0) await this.#trigger.wait(signal);
      const pauseMs = Math.max(debounceMs, throttledUntil - clock.monotonic());
      if (pauseMs > 0) await sleep(clock, pauseMs, signal);
      if (this.#slices.isUsedUp) this.#slices.begin();
      for (const entry of [...this.#queue]) {
        signal.throwIfAborted();
        this.#queue.delete(entry);
        const attempt = this.#attempt(entry).finally(() => this.#inFlight.delete(attempt));
        this.#inFlight.add(attempt);
        if (isSerial) await attempt;
        if (this.#slices.isUsedUp) await this.#slices.next();
      }
      throttledUntil = clock.monotonic() + throttleMs;
    }
  }

  async #attempt(entry: Entry): Promise<void> {
    const { clock } = this.#components;
    const startedAt = clock.monotonic();
    const running = new AbortController();
    let wakeAt = Infinity;
    const attempt: Attempt = {
      // Node.js creates the signal on first use, at more than the cost of most attempts.
      get signal() {
        return running.signal;
      },
      slices: this.#slices,
      enqueue: this.#enqueue,
      wakeIn: (ms) => {
        wakeAt = Math.min(wakeAt, clock.monotonic() + ms);
      },
    };
    entry.running = running;
    entry.isDirty = false;
    try {
      await this.#controller.reconcile(entry.key, attempt);
      entry.failures = 0;
    } catch (error) {
      if (!running.signal.aborted) wakeAt = this.#backOff(entry, error);
    }
    entry.running = undefined;
    this.#totals.attempts++;
    this.#totals.durationMs += clock.monotonic() - startedAt;
    if (entry.isDirty) this.#scheduleDirty(entry);
    else if (wakeAt < Infinity) this.#queueAt(entry, wakeAt);
    else this.#entries.delete(formatKey(entry.key));
  }

  /** Records a failure, and returns the time of the retry. */
  #backOff(entry: Entry, error: unknown): number {
    const { clock, logger } = this.#components;
    const { backoff = DEFAULT_BACKOFF } = this.#controller;
    // An election fails every key alike, and is logged elsewhere.
    const isElection = isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST', 'SWM_NO_LEADER');
    if (!isElection) this.#totals.errors++;
    entry.failures = isElection ? 1 : entry.failures + 1;
    entry.notBefore = clock.monotonic() + backoff.initialMs;
    const retryMs = backoffMs(backoff, entry.failures);
    const details = { ...this.#describe(entry.key, error), failures: entry.failures, retryMs };
    logger[isElection ? 'debug' : 'warn'](details, 'failed to reconcile, retrying');
    return clock.monotonic() + retryMs;
  }

  #describe(key: Key, error: unknown): Record<string, string | undefined> {
    return {
      controller: this.name,
      key: formatKey(key),
      object: this.#components.store.view((tx) => objectName(tx, key)),
      err: errorMessage(error),
    };
  }
}

function formatKey({ kind, id }: Key): string {
  return id ? `${kind}/${id}` : kind;
}

function objectName(tx: ReadTx, { kind, id }: Key): string | undefined {
  if (kind === 'node') return nodeName(tx, id);
  const object = tx.get(kind, id);
  return object && uniqueName(kind, object);
}
