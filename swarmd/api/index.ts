import type { FastifyInstance } from 'fastify';
import type { Startable } from '../../common/async/startable.ts';
import { type Random, systemRandom } from '../../common/base/random.ts';
import { type Logger, silentLogger } from '../../common/log/logger.ts';
import { createApp } from './app.ts';
import type { ApiComponents } from './components.ts';
import { EventHub } from './events/event-hub.ts';
import { feedEvents } from './events/event-sources.ts';
import type { ListenAddress, RequestListener } from './listener.ts';
import { rootListener } from './root-listener.ts';

export { type ListenAddress, Listener, type RequestListener } from './listener.ts';
export type * from './node-api.ts';
export type { PortsInUse } from './ports-in-use.ts';

export interface ApiServerComponents extends Omit<ApiComponents, 'events' | 'logger' | 'random'> {
  readonly logger?: Logger;
  readonly random?: Random;
}

export interface ApiServerInit {
  readonly listen: readonly ListenAddress[];
  /** Adds routes (a dashboard, metrics) and hooks to the server. */
  readonly extend?: (app: FastifyInstance) => void;
}

export interface ApiServer extends Startable {
  /** The ports of the TCP listeners, in the order of `listen`. */
  readonly ports: readonly number[];
  /** Answers requests that come another way, once it has started. */
  readonly route: RequestListener;
}

/** The Docker Engine API of one node, on all the sockets of `init.listen`. */
export function createApiServer(components: ApiServerComponents, init: ApiServerInit): ApiServer {
  const { clock, node, logger = silentLogger, random = systemRandom } = components;
  const events = new EventHub();
  let stopEvents: (() => void) | undefined;
  const app = createApp({ ...components, logger, random, events }, init.extend);
  const route: RequestListener = (request, response) => app.routing(request, response);
  const listeners = init.listen.map((address) => rootListener(route, address));
  return {
    route,
    get ports() {
      return listeners.map(({ port }) => port).filter(Boolean);
    },
    async start() {
      await app.ready();
      stopEvents = feedEvents({ node, events, clock });
      for (const listener of listeners) await listener.start();
    },
    async stop() {
      await Promise.all(listeners.map((listener) => listener.stop()));
      stopEvents?.();
      await app.close();
    },
  };
}
