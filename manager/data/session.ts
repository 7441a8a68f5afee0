import { abbreviate } from '../../common/base/abbreviate.ts';
import { conflict, errorMessage, isSwarmError } from '../../common/base/errors.ts';
import { BACKUP_RUN_LIMITS } from '../../common/limits/backup-runs.ts';
import type { ControllerComponents } from '../controller/controller.ts';
import type { ReadTx, WriteTx } from '../store/types.ts';
import type { CallOptions } from './node-calls.ts';
import { callNodes } from './node-calls.ts';

/** What all stored jobs on nodes have. */
export interface JobRecord {
  readonly id: string;
  /** The fencing token: a node rejects a lower one than it has seen for this job. */
  readonly epoch: number;
  readonly error: string;
  /** Of a job that is retried. */
  readonly failures?: number;
}

/** Where one kind of job is stored. */
export interface Ledger<R extends JobRecord> {
  find(tx: ReadTx, key: string): R | undefined;
  isActive(record: R): boolean;
  update(tx: WriteTx, record: R, change: Partial<R>): void;
}

export interface SessionInit<R extends JobRecord> {
  readonly ledger: Ledger<R>;
  readonly key: string;
  readonly record: R;
  readonly signal: AbortSignal;
}

/** Each report of progress is a Raft entry, so a long job reports less often. */
const PROGRESS_MS = { min: 500, max: 10_000 };
const PROGRESS_SHARE_OF_ELAPSED = 0.05;

/** One leader's attempt at a stored job: its fenced writes, and its calls to the nodes. */
export class Session<R extends JobRecord, C extends ControllerComponents = ControllerComponents> {
  readonly components: C;
  readonly signal: AbortSignal;
  readonly #init: SessionInit<R>;
  #record: R;
  #hasFenced = false;

  constructor(components: C, init: SessionInit<R>) {
    this.components = components;
    this.signal = init.signal;
    this.#init = init;
    this.#record = init.record;
  }

  /** As this session last wrote it. */
  get record(): R {
    return this.#record;
  }

  /** Throws if the job has ended, or another session has taken it over. */
  async write<T>(step: (tx: WriteTx, record: R, now: number) => T): Promise<T> {
    this.signal.throwIfAborted();
    const { store, clock } = this.components;
    const { ledger, key } = this.#init;
    const { id, epoch } = this.#record;
    const { result, written } = await store.update((tx) => {
      const record = ledger.find(tx, key);
      if (record?.id !== id || !ledger.isActive(record) || record.epoch !== epoch)
        throw conflict(`operation ${id} has ended or was taken over`);
      return { result: step(tx, record, clock.now()), written: ledger.find(tx, key) ?? record };
    });
    this.#record = written;
    return result;
  }

  change(change: Partial<R>): Promise<void> {
    return this.write((tx, record) => this.#init.ledger.update(tx, record, change));
  }

  /** Makes the nodes reject earlier calls, once they have seen the next. */
  async fence(): Promise<void> {
    await this.change({ epoch: this.#record.epoch + 1 } as Partial<R>);
    this.#hasFenced = true;
  }

  /** As `callNodes`. The first call fences the earlier sessions, so `job` must read the epoch itself. */
  async call<T>(
    job: (signal: AbortSignal, progressed: () => void) => Promise<T>,
    options: Omit<CallOptions, 'signal'> = {},
  ): Promise<T> {
    if (!this.#hasFenced) await this.fence();
    return callNodes(this.components.clock, { ...options, signal: this.signal }, job);
  }

  /** Returns a function that stores progress, unless it has done so a moment ago. */
  progressWriter<P>(store: (tx: WriteTx, record: R, progress: P) => void): (progress: P) => void {
    const { clock } = this.components;
    const began = clock.monotonic();
    let nextAt = began + PROGRESS_MS.min;
    return (progress) => {
      const now = clock.monotonic();
      if (now < nextAt) return;
      const { min, max } = PROGRESS_MS;
      nextAt = now + Math.min(max, min + (now - began) * PROGRESS_SHARE_OF_ELAPSED);
      // The next step's write fails too if this one does.
      this.write((tx, record) => store(tx, record, progress)).catch(() => undefined);
    };
  }

  /** The cause and, on a second line, the remedy. Rethrows what only ends this session. */
  describe(error: unknown): string {
    if (this.signal.aborted || isSwarmError(error, 'SWM_NOT_LEADER', 'SWM_LEADER_LOST'))
      throw error;
    const lines = [errorMessage(error), isSwarmError(error) && error.hint].filter(Boolean);
    return abbreviate(lines.join('\n'), BACKUP_RUN_LIMITS.error.max);
  }
}
