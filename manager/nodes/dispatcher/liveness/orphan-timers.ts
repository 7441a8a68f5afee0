import { sleep } from '../../../../common/async/clock.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import type { ControllerComponents } from '../../../controller/controller.ts';
import { ORPHAN_AFTER_MS } from '../constants.ts';
import { orphanTasks } from '../reports/node-records.ts';
import { retryWrite } from './retry-write.ts';

/** Orphans the tasks of nodes that are down for too long, counted from when they went down. */
export class OrphanTimers {
  readonly #components: ControllerComponents;
  readonly #timers = new Map<string, AbortController>();

  constructor(components: ControllerComponents) {
    this.#components = components;
  }

  /** The node is down. */
  schedule(node: Node): void {
    if (this.#timers.has(node.id)) return;
    const timer = new AbortController();
    this.#timers.set(node.id, timer);
    // Rejects only when it is cancelled.
    this.#orphanWhenDue(node, timer.signal).catch(() => undefined);
  }

  /** The node is back, or gone for good. */
  cancel(nodeId: string): void {
    this.#timers.get(nodeId)?.abort();
    this.#timers.delete(nodeId);
  }

  stop(): void {
    for (const nodeId of [...this.#timers.keys()]) this.cancel(nodeId);
  }

  async #orphanWhenDue({ id: nodeId, status }: Node, signal: AbortSignal): Promise<void> {
    const { clock, store } = this.#components;
    // A time in the future is from a clock that was fast.
    const since = Math.min(status?.since?.getTime() ?? Infinity, clock.now());
    await sleep(clock, Math.max(0, since + ORPHAN_AFTER_MS - clock.now()), signal);
    const retried = { nodeId, warning: 'failed to orphan tasks, retrying', signal };
    await retryWrite(this.#components, retried, (now) => orphanTasks(store, nodeId, now));
  }
}
