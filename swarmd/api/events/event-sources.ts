import { onAbort } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
import type { Startable } from '../../../common/async/startable.ts';
import type { ManagerApi } from '../../../manager/index.ts';
import type { SwarmNodeApi } from '../node-api.ts';
import { whileManager } from '../while-manager.ts';
import { PullEvents } from './arrival-events.ts';
import { clusterEvents } from './cluster-events.ts';
import type { EventHub } from './event-hub.ts';

export interface EventSourcesComponents {
  readonly node: SwarmNodeApi;
  readonly events: EventHub;
  readonly clock: Clock;
}

/**
 * Feeds the hub: with the engine's events always, and with what the swarm's objects go through while
 * this node is a manager.
 */
export class EventSources implements Startable {
  readonly #components: EventSourcesComponents;
  #stops: (() => void)[] = [];

  constructor(components: EventSourcesComponents) {
    this.#components = components;
  }

  async start(): Promise<void> {
    const { node, events } = this.#components;
    this.#stops = [
      node.engine.onEvent((event) => events.publish({ ...event, scope: 'local' }), {
        replay: true,
      }),
      whileManager(node, (manager, signal) => onAbort(signal, this.#subscribe(manager))),
    ];
  }

  async stop(): Promise<void> {
    for (const stop of this.#stops) stop();
    this.#stops = [];
  }

  #subscribe(manager: ManagerApi): () => void {
    const { events, clock } = this.#components;
    const arrivals = new PullEvents();
    return manager.subscribe((commit) => {
      const now = clock.now();
      const pullEvents = manager.readLocal((tx) => arrivals.of(commit, tx, now));
      for (const event of [...clusterEvents(commit, now), ...pullEvents]) events.publish(event);
    });
  }
}
