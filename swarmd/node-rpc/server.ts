import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import { type Duplex, duplexPair } from 'node:stream';
import type { Logger } from '../../common/logger.ts';
import type { AcceptLink } from '../../netdriver/index.ts';
import { loggedUrl } from '../api/app.ts';
import { withoutVersion } from '../api/http/api-version.ts';
import { httpErrorOf } from '../api/http/errors.ts';
import type { SwarmNodeApi } from '../api/index.ts';
import { type RequestListener, unboundApiServer } from '../api/listener.ts';
import { serveTracer, TRACER_PATH } from '../diagnostics/trace/remote-tracer.ts';
import { nodeFacts } from './facts.ts';
import { COPY_PATH, imageWanted, type KeepImage } from './image-copy.ts';

/** Who asked the manager, for the log of the node. */
export const CALLER_HEADER = 'x-swarm-asked-by';
/** The questions that are not of the Engine API, which has nothing below `/cluster`. */
export const FACTS_PATH = '/cluster/facts';
export const USAGE_PATH = '/cluster/usage';
/** With `?network=ID`, or the ingress network without it. */
export const NETWORK_PATH = '/cluster/network';
type Question = (
  node: SwarmNodeApi,
  query: URLSearchParams,
  components: NodeApiServerComponents,
) => Promise<object>;
const QUESTIONS: Readonly<Record<string, Question>> = {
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
/** Of idle connections: one whose other end vanished is noticed by this alone. */
export const KEEP_ALIVE_MS = 15_000;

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
    this.#server = unboundApiServer((request, response) => this.#answer(request, response));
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
    this.#take(connection, peer.nodeId);
  };

  /** A connection of the manager that this node itself is. */
  connect(nodeId: string): Duplex {
    const [ours, theirs] = duplexPair();
    this.#take(theirs, nodeId);
    return ours;
  }

  #take(connection: Duplex, manager: string): void {
    this.#managers.set(connection, manager);
    this.#server.emit('connection', connection);
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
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
    const question = QUESTIONS[path];
    if (question) {
      question(node, new URLSearchParams(query), this.#components).then(
        (answer) => response.end(JSON.stringify(answer)),
        (error) => {
          const { status, message } = httpErrorOf(error);
          response.writeHead(status).end(JSON.stringify({ message }));
        },
      );
      return;
    }
    route(request, response);
  }
}
