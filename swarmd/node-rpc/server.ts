import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { type Duplex, duplexPair } from 'node:stream';
import type { Logger } from '../../common/logger.ts';
import type { AcceptLink } from '../../netdriver/index.ts';
import { loggedUrl } from '../api/app.ts';
import { withoutVersion } from '../api/http/api-version.ts';
import { httpErrorOf } from '../api/http/errors.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import { type RequestListener, unboundApiServer } from '../api/listener.ts';
import { nodeFacts } from './facts.ts';
import { imageWanted } from './image-copy.ts';
import {
  CALLER_HEADER,
  COPY_PATH,
  FACTS_PATH,
  KEEP_ALIVE_MS,
  type KeepImage,
  NETWORK_PATH,
  TRACER_PATH,
  USAGE_PATH,
} from './protocol.ts';
import { serveTracer } from './serve-tracer.ts';

type Handler = (
  node: SwarmNodeApi,
  query: URLSearchParams,
  components: NodeApiServerComponents,
) => Promise<object>;
const HANDLERS: Readonly<Record<string, Handler>> = {
  [FACTS_PATH]: nodeFacts,
  [USAGE_PATH]: ({ engine }) => engine.usage(),
  [NETWORK_PATH]: async ({ netdriver }, query) => ({
    ways: await netdriver.checkWays(query.get('network') ?? undefined),
    warnings: netdriver.warnings(),
    repairs: netdriver.tracer.pastDamage(),
    addresses: netdriver.tracer.station('')?.addresses ?? [],
    time: Date.now(),
  }),
  [TRACER_PATH]: ({ netdriver }, query) => serveTracer(netdriver.tracer, query),
  [COPY_PATH]: async ({ engine }, query, { keepImage }) => {
    const image = imageWanted(query);
    await (query.has('bytes') ? keepImage(image) : engine.images.pull(image.reference, {}));
    return {};
  },
};

export interface NodeApiServerComponents {
  readonly node: SwarmNodeApi;
  readonly logger: Logger;
  /** The API of this node's engine. */
  readonly route: RequestListener;
  readonly keepImage: KeepImage;
}

/** Lets managers use the engine of this node, and writes down what they ask. */
export class NodeApiServer {
  readonly #components: NodeApiServerComponents;
  readonly #server: Server;
  readonly #managers = new WeakMap<Duplex, string>();

  constructor(components: NodeApiServerComponents) {
    this.#components = components;
    this.#server = unboundApiServer((request, response) => this.#handle(request, response));
  }

  /** For the connections of members. */
  readonly accept: AcceptLink = (peer, connection) => {
    if (!peer.isManager) {
      this.#components.logger.warn({ node: peer.nodeId }, 'only managers may use this engine');
      connection.destroy();
      return;
    }
    // Who has ended the input of a container still gets its output.
    connection.allowHalfOpen = true;
    connection.setKeepAlive(true, KEEP_ALIVE_MS);
    this.#serve(connection, peer.nodeId);
  };

  /** A connection of the manager that this node itself is. */
  connect(nodeId: string): Duplex {
    const [ours, theirs] = duplexPair();
    this.#serve(theirs, nodeId);
    return ours;
  }

  #serve(connection: Duplex, manager: string): void {
    this.#managers.set(connection, manager);
    this.#server.emit('connection', connection);
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { method, url = '', headers, socket } = request;
    const { logger, node, route } = this.#components;
    const manager = this.#managers.get(socket);
    const [path = '', query] = withoutVersion(url).split('?');
    // Whoever looks at the usage asks every other second, and sees no more than numbers.
    const level = path === USAGE_PATH ? 'debug' : 'info';
    logger[level](
      { manager, by: headers[CALLER_HEADER], method, url: loggedUrl(url) },
      'a manager asks this engine',
    );
    const handler = HANDLERS[path];
    if (handler) {
      handler(node, new URLSearchParams(query), this.#components).then(
        (answer) => response.end(JSON.stringify(answer)),
        (error) => {
          const { status, ...body } = httpErrorOf(error);
          response.writeHead(status).end(JSON.stringify(body));
        },
      );
      return;
    }
    route(request, response);
  }
}
