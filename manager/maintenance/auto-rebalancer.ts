import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import { rebalancesAutomatically } from '../../common/docker/rebalance-label.ts';
import { errorMessage } from '../../common/errors.ts';
import type { Logger } from '../../common/logger.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import { modeOf } from '../model/modes.ts';
import { isActive, isDown } from '../model/nodes.ts';
import type { ControlApi } from '../server/operations.ts';
import { StoreLoop } from '../store/store-loop.ts';
import type { Commit, Store } from '../store/types.ts';

export interface AutoRebalancerComponents {
  readonly store: Store;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly control: Pick<ControlApi, 'rebalanceServices'>;
}

/** How long a node must stay available before it gets tasks. */
const SETTLE_MS = 30_000;
/** Each time that a node went down within this window doubles its wait, up to 16 minutes. */
const FLAP_WINDOW_MS = 30 * 60_000;
const MAX_DOUBLINGS = 5;
const RETRY_MS = 60_000;

/**
 * Rebalances the services that opted in, once a node that joined or returned has settled. A new leader
 * treats all nodes as having just returned, so it misses none, and balanced services do not move.
 */
export class AutoRebalancer implements Startable {
  readonly #components: AutoRebalancerComponents;
  readonly #loop: StoreLoop;
  /** By node id, on the monotonic clock. */
  readonly #settlesAt = new Map<string, number>();
  readonly #outages = new Map<string, readonly number[]>();

  constructor(components: AutoRebalancerComponents) {
    this.#components = components;
    this.#loop = new StoreLoop(components, {
      act: () => this.#act(),
      concerns: (commit) => this.#note(commit),
      retryMs: RETRY_MS,
      onFailure: (error) =>
        components.logger.warn({ err: errorMessage(error) }, 'failed to rebalance, retrying'),
    });
  }

  start(): Promise<void> {
    const nodes = this.#components.store.view((tx) => [...tx.all('node')]);
    for (const { id } of nodes.filter(isActive)) this.#arrive(id);
    return this.#loop.start();
  }

  stop(): Promise<void> {
    return this.#loop.stop();
  }

  #note({ changes }: Commit): boolean {
    let isNews = false;
    for (const change of changes) {
      if (change.kind === 'service') isNews ||= this.#settlesAt.size > 0 && optsIn(change.object);
      if (change.kind !== 'node') continue;
      const { id } = change.object;
      const old = change.type === 'update' ? change.old : undefined;
      if (change.type === 'remove') this.#outages.delete(id);
      else if (isDown(change.object) && !isDown(old)) {
        this.#outages.set(id, [...this.#recentOutages(id), this.#components.clock.monotonic()]);
      }
      if (change.type === 'remove' || !isActive(change.object)) this.#settlesAt.delete(id);
      else if (!old || !isActive(old)) {
        this.#arrive(id);
        isNews = true;
      }
    }
    return isNews;
  }

  #arrive(nodeId: string): void {
    const doublings = Math.max(0, this.#recentOutages(nodeId).length - 1);
    this.#settlesAt.set(nodeId, this.#components.clock.monotonic() + SETTLE_MS * 2 ** doublings);
  }

  #recentOutages(nodeId: string): number[] {
    const since = this.#components.clock.monotonic() - FLAP_WINDOW_MS;
    return (this.#outages.get(nodeId) ?? []).filter((at) => at > since).slice(-MAX_DOUBLINGS - 1);
  }

  async #act(): Promise<void> {
    const { store, clock, control, logger } = this.#components;
    const serviceIds = store.view((tx) =>
      [...tx.all('service')].filter(optsIn).map(({ id }) => id),
    );
    const now = clock.monotonic();
    const settled = [...this.#settlesAt].filter(([, at]) => at <= now);
    const unsettled = [...this.#settlesAt].filter(([, at]) => at > now);
    if (serviceIds.length > 0 && unsettled.length > 0) {
      this.#loop.fireIn(Math.min(...unsettled.map(([, at]) => at)) - now);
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
