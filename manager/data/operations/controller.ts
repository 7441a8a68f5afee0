import type { BackoffPolicy } from '../../../common/async/backoff.ts';
import { backoffMs } from '../../../common/async/backoff.ts';
import { errorMessage, isSwarmError, type SwarmError } from '../../../common/base/errors.ts';
import type {
  Attempt,
  Controller,
  ControllerComponents,
  Key,
} from '../../controller/controller.ts';
import { isDown } from '../../model/nodes/nodes.ts';
import type { ReadTx, StoreChange, WriteTx } from '../../store/types.ts';
import { callNodes, isRetryable } from '../node-calls.ts';
import type { JobRecord, Ledger, SessionInit } from '../session.ts';
import type { Source } from './runner.ts';
import { runOperation } from './runner.ts';

/** An active operation runs, waits for a change in the store, or fails with this error. */
export type Verdict = 'run' | 'wait' | SwarmError;

/** Removes something that an operation has staged on a node. */
export type Discard = (signal: AbortSignal) => Promise<void>;

/** What an ended operation has left on nodes. */
export interface Leftovers<R> {
  nodeIds(record: R): readonly string[];
  /** Undefined if this leader cannot reach nodes. */
  discards(record: R, nodeId: string): readonly Discard[] | undefined;
  forget(tx: WriteTx, record: R, nodeId: string): void;
}

/** A kind of operation that is stored, so that the next leader continues it. */
export interface StoredOperations<R extends JobRecord> extends Ledger<R> {
  readonly name: string;
  readonly leftovers?: Leftovers<R>;
  initialKeys(tx: ReadTx): Key[];
  /** Changes of nodes need no keys. */
  keysOf(change: StoreChange, tx: ReadTx): Key[];
  assess(tx: ReadTx, record: R): Verdict;
  open(init: SessionInit<R>): Source;
}

type Duty = 'run' | 'fail' | 'clean';

const RETRY: BackoffPolicy = { initialMs: 5_000, maxMs: 60_000 };
/** An operation that waits with an error may depend on objects that nothing watches. */
const RECHECK_MS = 15_000;

/** Runs, fails, retries and cleans up stored operations. An attempt lasts until its duty changes. */
export class OperationController<R extends JobRecord> implements Controller {
  readonly name: string;
  /** Short, because a service may be stopped for the operation. */
  readonly backoff = { initialMs: 1_000, maxMs: 5_000 };
  readonly #components: ControllerComponents;
  readonly #operations: StoredOperations<R>;
  /** The operations that are active or have leftovers, by the ID of their key. */
  readonly #pending = new Map<string, Key>();
  /** Of the running attempts. */
  readonly #duties = new Map<string, Duty>();
  /** Monotonic times. */
  readonly #retryAt = new Map<string, number>();

  constructor(components: ControllerComponents, operations: StoredOperations<R>) {
    this.name = operations.name;
    this.#components = components;
    this.#operations = operations;
  }

  initialKeys(tx: ReadTx): Key[] {
    return this.#operations.initialKeys(tx);
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    return change.kind === 'node'
      ? [...this.#pending.values()]
      : this.#operations.keysOf(change, tx);
  }

  isSuperseded({ id }: Key): boolean {
    const duty = this.#components.store.view((tx) => this.#dutyOf(tx, id));
    return duty !== this.#duties.get(id);
  }

  async reconcile(key: Key, attempt: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const { id } = key;
    const record = store.view((tx) => this.#operations.find(tx, id));
    const isActive = record !== undefined && this.#operations.isActive(record);
    if (isActive || this.#leftoversOf(record).length > 0) this.#pending.set(id, key);
    else this.#pending.delete(id);

    const waitMs = isActive ? (this.#retryAt.get(id) ?? 0) - clock.monotonic() : 0;
    if (waitMs > 0) return attempt.wakeIn(waitMs);
    this.#retryAt.delete(id);
    const duty = store.view((tx) => this.#dutyOf(tx, id));
    if (!record || !duty) return;
    this.#duties.set(id, duty);
    try {
      await (isActive ? this.#advance(id, record, attempt) : this.#cleanUp(id, record, attempt));
    } catch (error) {
      // A proposal may have ended the operation. Its commit supersedes this attempt, which then did not fail.
      if (!attempt.signal.aborted) await store.update(() => undefined);
      throw error;
    } finally {
      this.#duties.delete(id);
    }
  }

  async #advance(key: string, record: R, { signal, wakeIn }: Attempt): Promise<void> {
    const { store, clock } = this.#components;
    const operations = this.#operations;
    const verdict = store.view((tx) => operations.assess(tx, record));
    const source = operations.open({ ledger: operations, key, record, signal });
    if (isSwarmError(verdict)) await source.fail(verdict);
    else await runOperation(this.#components, source, signal);

    const after = store.view((tx) => operations.find(tx, key));
    if (!after || !operations.isActive(after)) return;
    const { failures = 0, error } = after;
    if (failures > (record.failures ?? 0)) {
      const delayMs = backoffMs(RETRY, failures);
      this.#retryAt.set(key, clock.monotonic() + delayMs);
      wakeIn(delayMs);
    } else if (error) wakeIn(RECHECK_MS);
  }

  async #cleanUp(key: string, record: R, { signal, wakeIn }: Attempt): Promise<void> {
    const { store, clock, logger } = this.#components;
    const { leftovers } = this.#operations;
    // No session raises the epoch of an operation that has ended, so this one fences them all.
    const fenced = { ...record, epoch: record.epoch + 1 };
    for (const nodeId of store.view((tx) => this.#cleanable(tx, record))) {
      const isRemoved = store.view((tx) => !tx.get('node', nodeId));
      const discards = isRemoved ? [] : leftovers?.discards(fenced, nodeId);
      if (!discards) continue;
      for (const discard of discards) {
        await callNodes(clock, { signal }, discard).catch((error: unknown) => {
          if (signal.aborted || isRetryable(error)) throw error;
          const details = { operation: record.id, nodeId, err: errorMessage(error) };
          logger.warn(details, 'failed to remove the staged copy of a volume');
        });
      }
      await store.update((tx) => {
        const current = this.#operations.find(tx, key);
        if (current) leftovers?.forget(tx, current, nodeId);
      });
      wakeIn(0);
    }
  }

  #dutyOf(tx: ReadTx, key: string): Duty | undefined {
    const record = this.#operations.find(tx, key);
    if (!record) return undefined;
    if (!this.#operations.isActive(record))
      return this.#cleanable(tx, record).length > 0 ? 'clean' : undefined;
    const verdict = this.#operations.assess(tx, record);
    if (verdict === 'wait') return undefined;
    return verdict === 'run' ? 'run' : 'fail';
  }

  /** A node that is down is cleaned up when it returns. */
  #cleanable(tx: ReadTx, record: R): string[] {
    return this.#leftoversOf(record).filter((id) => {
      const node = tx.get('node', id);
      return !node || !isDown(node);
    });
  }

  #leftoversOf(record: R | undefined): readonly string[] {
    return (record && this.#operations.leftovers?.nodeIds(record)) ?? [];
  }
}
