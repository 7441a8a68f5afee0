import { waitFor } from '../../../../common/async/abort.ts';
import type { Clock, Timer } from '../../../../common/async/clock.ts';
import { endsWithin } from '../../../../common/async/deadline.ts';
import { Listeners } from '../../../../common/async/listeners.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { levelOf } from '../../../../common/cluster/feature-level.ts';
import { isRouted } from '../../../../common/edge/routed-ports.ts';
import { ROUTE_LIFETIMES_FEATURE_LEVEL } from '../../../../common/edge/routes/route.ts';
import type { Node, Task } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { isEntryNode } from '../../../model/routes/config.ts';
import { isRunnable, isRunning } from '../../../model/tasks/tasks.ts';
import type { ReadTx, Store } from '../../../store/types.ts';
import type { RouteTable } from './route-table.ts';

/** A node that loads no table for this long is no longer waited for, until it loads one. */
export const LOAD_TIMEOUT_MS = 15_000;
/** Batches the reports of many nodes, since a review visits all that are behind. */
const REVIEW_DELAY_MS = 10;
const FIRST_SERIAL = 1;

/** An entry node that has not loaded the latest table. */
interface Behind {
  readonly loaded: number;
  /** Monotonic. */
  readonly timeoutAt: number;
}

interface Components {
  readonly clock: Clock;
  readonly store: Store;
  readonly routeTable: RouteTable;
}

/**
 * Tracks which table each entry node has loaded, in the leader's memory. A new leader does not know
 * what changed before it, so it waits once for all nodes.
 */
export class LoadBarrier {
  readonly #components: Components;
  readonly #listeners = new Listeners<[]>();
  readonly #stopped = new AbortController();
  /** By node ID. */
  readonly #behind = new Map<string, Behind>();
  /** By owner, the serial of its last change, until all nodes have loaded that. */
  readonly #changedIn = new Map<string, number>();
  #serial = 0;
  /** The table that all nodes have loaded, except those that timed out. */
  #loaded = 0;
  #review: { readonly timer: Timer; readonly at: number } | undefined;

  constructor(components: Components) {
    this.#components = components;
  }

  /** Called when `holds` may have become false for a task. */
  onProgress(listener: () => void): () => void {
    return this.#listeners.add(listener);
  }

  /** Whether the order to stop `task` must wait, because a loaded table may still need the task. */
  holds(tx: ReadTx, task: Task): boolean {
    if (isRunnable(task) || !isRunning(task) || !isRouted(task.endpoint?.spec)) return false;
    // Its data has another writer by now.
    if (tx.get('node', task.nodeId)?.fencedTasks?.ids.includes(task.id)) return false;
    const changedIn = this.#changedIn.get(task.serviceId) ?? FIRST_SERIAL;
    return this.#components.routeTable.isStale || changedIn > this.#loaded;
  }

  /**
   * Waits until the entry nodes have loaded the changes so far to the routes of `owner`: see `RouteTable.onRefresh`.
   * Without an owner, it waits for the whole table. Resolves with the connected nodes that have not done so in time.
   */
  async untilLoaded(owner?: string): Promise<string[]> {
    const { clock, routeTable, store } = this.#components;
    await this.#until(() => !routeTable.isStale);
    const serial = owner === undefined ? this.#serial : (this.#changedIn.get(owner) ?? 0);
    await endsWithin(
      clock,
      LOAD_TIMEOUT_MS,
      this.#until(() => this.#loaded >= serial),
    );
    this.#stopped.signal.throwIfAborted();
    const isReady = (id: string) =>
      store.view((tx) => tx.get('node', id))?.status?.state === NodeState.READY;
    return [...this.#behind].flatMap(([id, { loaded }]) =>
      loaded < serial && isReady(id) ? [id] : [],
    );
  }

  noteRefresh(owners: ReadonlySet<string>): void {
    const { clock, routeTable, store } = this.#components;
    const [previous, serial] = [this.#serial, routeTable.snapshot?.serial ?? 0];
    if (this.#stopped.signal.aborted) return;
    this.#serial = serial;
    for (const owner of owners) this.#changedIn.set(owner, serial);
    if (serial > previous && (owners.size > 0 || routeTable.snapshot?.hosts.size)) {
      const behind = { loaded: previous, timeoutAt: clock.monotonic() + LOAD_TIMEOUT_MS };
      store.view((tx) => {
        for (const node of tx.all('node'))
          if (!this.#behind.has(node.id) && isAwaited(tx, node)) this.#behind.set(node.id, behind);
      });
    }
    this.#reviewNow();
  }

  noteLoaded(nodeId: string, loaded: number | undefined): void {
    const before = this.#behind.get(nodeId);
    if (!before || !loaded || loaded <= before.loaded) return;
    const now = this.#components.clock.monotonic();
    if (loaded >= this.#serial) this.#behind.delete(nodeId);
    else this.#behind.set(nodeId, { loaded, timeoutAt: now + LOAD_TIMEOUT_MS });
    this.#reviewAt(now + REVIEW_DELAY_MS);
  }

  /** A node, or the constraints of entry nodes, changed. */
  noteNodes(nodeIds: Iterable<string> = this.#behind.keys()): void {
    const { clock, store } = this.#components;
    for (const id of nodeIds) {
      if (!this.#behind.has(id) || store.view((tx) => isAwaited(tx, tx.get('node', id)))) continue;
      this.#behind.delete(id);
      this.#reviewAt(clock.monotonic() + REVIEW_DELAY_MS);
    }
  }

  stop(): void {
    this.#review?.timer.cancel();
    this.#stopped.abort(new SwarmError('SWM_NOT_LEADER', 'this manager no longer leads'));
  }

  #until(isMet: () => boolean): Promise<void> {
    if (isMet()) return Promise.resolve();
    return waitFor(this.#stopped.signal, (resolve) =>
      this.onProgress(() => {
        if (isMet()) resolve();
      }),
    );
  }

  #reviewAt(at: number): void {
    if (at >= (this.#review?.at ?? Infinity)) return;
    const { clock } = this.#components;
    this.#review?.timer.cancel();
    this.#review = { at, timer: clock.setTimer(at - clock.monotonic(), () => this.#reviewNow()) };
  }

  #reviewNow(): void {
    const now = this.#components.clock.monotonic();
    let [byAll, byPunctual, nextTimeoutAt] = [this.#serial, this.#serial, Infinity];
    for (const { loaded, timeoutAt } of this.#behind.values()) {
      byAll = Math.min(byAll, loaded);
      if (timeoutAt <= now) continue;
      byPunctual = Math.min(byPunctual, loaded);
      nextTimeoutAt = Math.min(nextTimeoutAt, timeoutAt);
    }
    for (const [owner, serial] of this.#changedIn)
      if (serial <= byAll) this.#changedIn.delete(owner);
    this.#loaded = Math.max(this.#loaded, byPunctual);
    this.#review?.timer.cancel();
    this.#review = undefined;
    this.#reviewAt(nextTimeoutAt);
    this.#listeners.emit();
  }
}

/** Older releases do not report what they have loaded, and a proxy with an error loads nothing. */
function isAwaited(tx: ReadTx, node: Node | undefined): boolean {
  if (!node || node.status?.state === NodeState.DOWN || node.proxyError) return false;
  return (levelOf(node.description) ?? 0) >= ROUTE_LIFETIMES_FEATURE_LEVEL && isEntryNode(tx, node);
}
