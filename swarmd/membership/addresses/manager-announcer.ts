import type { Clock } from '../../../common/async/clock.ts';
import { within } from '../../../common/async/deadline.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import type { ManagerApi } from '../../../manager/index.ts';
import type { AddressCall } from '../../../netdriver/index.ts';
import type { Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../proto/gen/swarm/types.ts';

const CALL_TIMEOUT_MS = 3_000;
const CONCURRENT_CALLS = 32;
const DOWN_INTERVAL_MS = 10_000;

export interface ManagerAnnouncerComponents {
  readonly clock: Clock;
  readonly call: AddressCall;
}

export interface ManagerAnnouncerInit {
  readonly nodeId: string;
  /** IP:port. */
  readonly addr: string;
  readonly hasMoved: boolean;
}

/**
 * Tells nodes a manager's address: every node once after it has changed, and on the leader the nodes
 * that are down, which may have missed that.
 */
export class ManagerAnnouncer {
  readonly #components: ManagerAnnouncerComponents;
  readonly #init: ManagerAnnouncerInit;
  readonly #calls = new Semaphore(CONCURRENT_CALLS);
  /** The nodes that have yet to hear of the move. */
  #untold: Set<string> | undefined;
  #downAt = Number.NEGATIVE_INFINITY;

  constructor(components: ManagerAnnouncerComponents, init: ManagerAnnouncerInit) {
    this.#components = components;
    this.#init = init;
    if (!init.hasMoved) this.#untold = new Set();
  }

  /** Call periodically. Never rejects. */
  async announce(
    manager: Pick<ManagerApi, 'isLeader' | 'readLocal'>,
    signal: AbortSignal,
  ): Promise<void> {
    const now = this.#components.clock.monotonic();
    const includesDown = manager.isLeader && now - this.#downAt >= DOWN_INTERVAL_MS;
    if (includesDown) this.#downAt = now;
    else if (this.#untold?.size === 0) return;
    const nodes = manager
      .readLocal((tx) => [...tx.all('node')])
      .filter(({ id, description }) => id !== this.#init.nodeId && description?.gossipPeerId);
    const isDown = ({ status }: Node): boolean => status?.state === NodeState.DOWN;
    const untold = nodes.filter((node) => !isDown(node) && (this.#untold?.has(node.id) ?? true));
    this.#untold = new Set(untold.map(({ id }) => id));
    const targets = includesDown ? [...untold, ...nodes.filter(isDown)] : untold;
    await Promise.all(targets.map((node) => this.#calls.run(() => this.#tell(node, signal))));
  }

  async #tell({ id, description, status }: Node, signal: AbortSignal): Promise<void> {
    const { clock, call } = this.#components;
    const peer = { peerId: description?.gossipPeerId ?? '', addr: description?.gossipAddr ?? '' };
    const limit = { ms: CALL_TIMEOUT_MS, late: () => new Error('no response'), signal };
    const request = { manager: this.#init.addr };
    const response = await within(clock, limit, (ending) => call(peer, request, ending)).catch(
      () => undefined,
    );
    // A ready node learns it from its session too.
    if (response || status?.state === NodeState.READY) this.#untold?.delete(id);
  }
}
