import { type BackoffPolicy, backoffMs } from '../../../common/async/backoff.ts';
import { rebalancesAutomatically } from '../../../common/workloads/labels/rebalance-label.ts';
import type { RebalanceRequest, RebalanceResponse } from '../../../proto/gen/swarm/control.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type Attempt,
  CLUSTER,
  type Controller,
  type ControllerComponents,
  type Key,
} from '../../controller/controller.ts';
import { isActive, isDown } from '../../model/nodes/nodes.ts';
import { modeOf } from '../../model/specs/modes.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';

export interface AutoRebalancerComponents extends ControllerComponents {
  readonly control: { rebalanceServices(request: RebalanceRequest): Promise<RebalanceResponse> };
}

/** How long a node must stay available before it gets tasks. */
const SETTLE: BackoffPolicy = { initialMs: 30_000, maxMs: 16 * 60_000 };
/** Each time that a node went down within this window doubles its wait. */
const FLAP_WINDOW_MS = 30 * 60_000;

/**
 * Rebalances the services that opted in, once a node that joined or returned has settled. A new leader
 * treats all nodes as having just returned, so it misses none, and balanced services do not move.
 */
export class AutoRebalancer implements Controller {
  readonly name = 'auto-rebalance';
  readonly backoff = { initialMs: 60_000, maxMs: 60_000 };
  readonly #components: AutoRebalancerComponents;
  /** By node id, on the monotonic clock. */
  readonly #settlesAt = new Map<string, number>();
  readonly #outages = new Map<string, readonly number[]>();

  constructor(components: AutoRebalancerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    for (const node of tx.all('node')) if (isActive(node)) this.#arrive(node.id);
    return [CLUSTER];
  }

  keysOf(change: StoreChange): Key[] {
    if (change.kind === 'service')
      return this.#settlesAt.size > 0 && optsIn(change.object) ? [CLUSTER] : [];
    if (change.kind !== 'node') return [];
    const { id } = change.object;
    const old = change.type === 'update' ? change.old : undefined;
    if (change.type === 'remove') this.#outages.delete(id);
    else if (isDown(change.object) && !isDown(old)) {
      this.#outages.set(id, [...this.#recentOutages(id), this.#components.clock.monotonic()]);
    }
    if (change.type === 'remove' || !isActive(change.object)) this.#settlesAt.delete(id);
    else if (!old || !isActive(old)) {
      this.#arrive(id);
      return [CLUSTER];
    }
    return [];
  }

  #arrive(nodeId: string): void {
    const settleMs = backoffMs(SETTLE, this.#recentOutages(nodeId).length);
    this.#settlesAt.set(nodeId, this.#components.clock.monotonic() + settleMs);
  }

  #recentOutages(nodeId: string): number[] {
    const since = this.#components.clock.monotonic() - FLAP_WINDOW_MS;
    return (this.#outages.get(nodeId) ?? []).filter((at) => at > since);
  }

  async reconcile(_: Key, { wakeIn }: Attempt): Promise<void> {
    const { store, clock, control, logger } = this.#components;
    const serviceIds = store.view((tx) =>
      [...tx.all('service')].filter(optsIn).map(({ id }) => id),
    );
    const now = clock.monotonic();
    const settled = [...this.#settlesAt].filter(([, at]) => at <= now);
    const unsettled = [...this.#settlesAt].filter(([, at]) => at > now);
    if (serviceIds.length > 0 && unsettled.length > 0) {
      wakeIn(Math.min(...unsettled.map(([, at]) => at)) - now);
    }
    if (serviceIds.length > 0 && settled.length > 0) {
      const excludedNodeIds = unsettled.map(([id]) => id);
      const request = { serviceIds, excludedNodeIds, dryRun: false };
      const { moves } = await control.rebalanceServices(request);
      if (moves.length > 0) logger.info({ moves: moves.length }, 'rebalancing services');
    }
    for (const [id, at] of settled) if (this.#settlesAt.get(id) === at) this.#settlesAt.delete(id);
  }
}

function optsIn(service: Service): boolean {
  const labels = service.spec?.annotations?.labels;
  return rebalancesAutomatically(labels) && modeOf(service) === 'replicated';
}
