import type { BackoffPolicy } from '../../common/async/backoff.ts';
import type { Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import type { Logger } from '../../common/log/logger.ts';
import type { Kind, ReadTx, Store, StoreChange } from '../store/types.ts';

/** The unit of reconciliation, backoff and logging. The object may no longer exist. */
export interface Key {
  readonly kind: Kind;
  readonly id: string;
}

/** The key of work that concerns the whole cluster. */
export const CLUSTER: Key = { kind: 'cluster', id: '' };

export function keysFor(kind: Kind, objects: Iterable<string | { readonly id: string }>): Key[] {
  return Array.from(objects, (each) => ({ kind, id: typeof each === 'string' ? each : each.id }));
}

export interface ControllerComponents extends Pacing {
  readonly store: Store;
  readonly logger: Logger;
}

/** The context of one `reconcile` call. */
export interface Attempt {
  /** Aborted when the runner stops or the attempt is superseded. Its error is then ignored. */
  readonly signal: AbortSignal;
  /** Shared by the controller's keys, so that their work does not add up to a stall. */
  readonly slices: TimeSlices;
  /** Reconciles the key again after `ms` at the latest. The next attempt cancels the wake-up. */
  readonly wakeIn: (ms: number) => void;
  readonly enqueue: (keys: Iterable<Key>) => void;
}

/** Maps store changes to keys, and reconciles one key. `ControllerRunner` does the rest. */
export interface Controller {
  /** Labels its metrics and its failures in the log. */
  readonly name: string;
  /** The keys of the initial pass, which is repeated after a snapshot was restored. */
  initialKeys(tx: ReadTx): Iterable<Key>;
  /** Called during the commit of every change, so it must be cheap. */
  keysOf(change: StoreChange, tx: ReadTx): readonly Key[];
  /** Calls for one key never overlap. After an error, the key is retried with backoff. */
  reconcile(key: Key, attempt: Attempt): Promise<void>;
  /** Subscribes to events outside the store, and returns the function that unsubscribes. */
  watch?(enqueue: Attempt['enqueue']): () => void;
  /** Whether to abort the running attempt of a key that was enqueued again. */
  isSuperseded?(key: Key): boolean;
  /** Reconciles one key after another. By default, an attempt that awaits lets the next start. */
  readonly isSerial?: boolean;
  /** The pause before each round of queued keys. */
  readonly debounceMs?: number;
  /** The pause after each round. */
  readonly throttleMs?: number;
  readonly backoff?: BackoffPolicy;
}
