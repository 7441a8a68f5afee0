import { STREAM_ERROR_TRAILER } from '../../../common/api/stream-error.ts';
import { sleep } from '../../../common/async/clock.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { RESPONSE_LIMITS } from '../../../common/limits/http.ts';
import type { Logger } from '../../../common/log/logger.ts';
import type { EventStream } from '../../api/events/event-stream.ts';
import type { Filters } from '../../api/http/filters.ts';
import type { ClusterCall, ClusterComponents } from '../../node-rpc/cluster-call.ts';
import type { ClusterNode } from '../../node-rpc/nodes.ts';
import { jsonLines, responseTo } from '../../node-rpc/response.ts';
import {
  type EventLine,
  EventOrder,
  eventFilters,
  eventInCluster,
  REORDER_WINDOW_MS,
} from './events.ts';

/** How often to subscribe to new or recovered nodes. */
const RESUBSCRIBE_MS = 2_000;

export interface EventStreamsInit {
  /** Returns a call with the current list of nodes. */
  readonly call: () => ClusterCall;
  readonly query: URLSearchParams;
  readonly filters: Filters;
  readonly output: EventStream;
}

/** Merges the event streams of all nodes in time order. */
export class EventStreams {
  readonly #components: ClusterComponents & { readonly logger: Logger };
  readonly #init: EventStreamsInit;
  readonly #order: EventOrder<EventLine>;
  readonly #subscribed = new Set<string>();
  /** By node id: the time of its last event, in nanoseconds. */
  readonly #last = new Map<string, number>();

  constructor(components: ClusterComponents & { readonly logger: Logger }, init: EventStreamsInit) {
    this.#components = components;
    this.#init = init;
    this.#order = new EventOrder(components.clock, (event) => init.output.send(event));
  }

  /** Resolves at `until`; rejects once this node is no longer a manager. */
  async run(): Promise<void> {
    const { call, output, query } = this.#init;
    const { signal } = output;
    if (query.get('until')) {
      const current = call();
      await Promise.all(current.nodes.map((node) => this.#subscribe(current, node)));
      return this.#order.flush();
    }
    while (!signal.aborted) {
      const current = call();
      for (const node of current.nodes) {
        if (node.isUp && !this.#subscribed.has(node.id)) void this.#subscribe(current, node);
      }
      await sleep(this.#components.clock, RESUBSCRIBE_MS, signal);
    }
  }

  async #subscribe(call: ClusterCall, node: ClusterNode): Promise<void> {
    const { logger } = this.#components;
    this.#subscribed.add(node.id);
    try {
      await this.#read(call, node);
    } catch (error) {
      logger.debug({ node: node.name, err: errorMessage(error) }, 'node event stream failed');
    } finally {
      this.#subscribed.delete(node.id);
    }
  }

  /** Bounds what one node can put into the reorder buffer. */
  async *#paced(response: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let bytes = 0;
    for await (const chunk of response) {
      yield chunk;
      bytes += chunk.length;
      if (bytes < RESPONSE_LIMITS.nodeLine.max) continue;
      bytes = 0;
      await sleep(this.#components.clock, REORDER_WINDOW_MS, this.#init.output.signal);
    }
  }

  async #read(call: ClusterCall, node: ClusterNode): Promise<void> {
    const { filters, output, query } = this.#init;
    const isOwn = node.id === this.#components.node.state().nodeId;
    const asked = new URLSearchParams(query);
    asked.set('filters', JSON.stringify(eventFilters(filters, node)));
    const last = this.#last.get(node.id);
    if (last !== undefined) asked.set('since', String((last + 1_000_000) / 1e9));
    const request = call.request(node, 'GET', `/events?${asked}`);
    const response = await responseTo(request.end(), output.signal);
    for await (const event of jsonLines<EventLine>(this.#paced(response))) {
      this.#last.set(node.id, event.timeNano);
      // Every manager emits the swarm events; keep only this one's.
      if (isOwn || event.scope !== 'swarm') this.#order.add(eventInCluster(event, node));
    }
    // The node has dropped events that a reconnect would skip unnoticed.
    if (response.trailers[STREAM_ERROR_TRAILER]) {
      this.#order.flush();
      output.end(`the manager fell behind the events of node ${node.id}`);
    }
  }
}
