import { onAbort } from '../../../common/async/abort.ts';
import type { Clock } from '../../../common/async/clock.ts';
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
 * this node is a manager. Returns a function that stops it.
 */
export function feedEvents(components: EventSourcesComponents): () => void {
  const { node, events } = components;
  const stopEngine = node.engine.onEvent((event) => events.publish({ ...event, scope: 'local' }), {
    replay: true,
  });
  const stopSwarm = whileManager(node, (manager, signal) =>
    onAbort(signal, publishCommits(components, manager)),
  );
  return () => {
    stopEngine();
    stopSwarm();
  };
}

function publishCommits(
  { events, clock }: EventSourcesComponents,
  manager: ManagerApi,
): () => void {
  const arrivals = new PullEvents();
  return manager.subscribe((commit) => {
    const now = clock.now();
    const pullEvents = manager.readLocal((tx) => arrivals.of(commit, tx, now));
    for (const event of [...clusterEvents(commit, now), ...pullEvents]) events.publish(event);
  });
}
