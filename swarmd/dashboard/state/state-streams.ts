import type { WebSocket } from 'ws';
import type { Caller } from '../../../common/api/access/roles.ts';
import type { Watch } from '../../../common/api/dashboard.ts';
import { onAbort } from '../../../common/async/abort.ts';
import type { Pacing } from '../../../common/async/time-slices.ts';
import type { ManagerApi } from '../../../manager/index.ts';
import { requireManager } from '../../api/guards.ts';
import type { SwarmNodeApi } from '../../api/index.ts';
import type { NodeApiClient } from '../../node-rpc/client.ts';
import { send } from '../web-sockets.ts';
import { watchFindings } from './findings.ts';
import { type Feeds, PageStream } from './page-stream.ts';
import { serializerFor } from './serializer.ts';
import { SharedFeed } from './shared-feed.ts';
import { sampleUsage, usageReader } from './usage.ts';

export interface StateComponents extends Pacing {
  readonly node: SwarmNodeApi;
  readonly engines: Pick<NodeApiClient, 'request'>;
}

/** The state streams of all open pages. Without a page there is no timer and no subscription. */
export class StateStreams {
  readonly #components: StateComponents;
  readonly #pages = new Set<PageStream>();
  readonly #feeds = new WeakMap<ManagerApi, Feeds>();

  constructor(components: StateComponents) {
    this.#components = components;
  }

  /** Rejects when the stream ends; the page then reconnects. */
  async serve(caller: Caller, socket: WebSocket, signal: AbortSignal): Promise<void> {
    const { node, clock, yieldTurn } = this.#components;
    const manager = requireManager(node);
    const page = new PageStream({
      ...this.#feedsOf(manager),
      manager,
      clock,
      yieldTurn,
      serialize: serializerFor(caller),
      send: (message) => send(socket, message),
    });
    onAbort(signal, () => page.end(signal.reason));
    socket.on('message', (data) => {
      try {
        page.setWatch(parseWatch(String(data)));
      } catch (error) {
        page.end(error);
      }
    });
    const unsubscribe = node.onState(() => {
      if (node.manager !== manager) page.end(new Error('this node is no longer a manager'));
    });
    this.#pages.add(page);
    try {
      await page.run();
    } finally {
      this.#pages.delete(page);
      unsubscribe();
    }
  }

  #feedsOf(manager: ManagerApi): Feeds {
    const watches = () => Array.from(this.#pages, ({ watch }) => watch);
    const readUsage = usageReader(this.#components.engines);
    const components = { ...this.#components, manager, readUsage, watches };
    const feeds: Feeds = this.#feeds.get(manager) ?? {
      findings: new SharedFeed((publish, signal) => watchFindings(components, publish, signal)),
      usage: new SharedFeed((publish, signal) => sampleUsage(components, publish, signal)),
    };
    this.#feeds.set(manager, feeds);
    return feeds;
  }
}

function parseWatch(text: string): Watch {
  const { nodes, memory, serviceId } = JSON.parse(text);
  return {
    nodes: nodes === true,
    memory: memory === true,
    serviceId: typeof serviceId === 'string' ? serviceId : undefined,
  };
}
