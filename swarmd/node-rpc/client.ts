import { Agent, type ClientRequestArgs, type IncomingMessage, request } from 'node:http';
import type { Duplex } from 'node:stream';
import type { MemberLinks } from '../../netdriver/index.ts';
import { KEEP_ALIVE_MS, LINK_PROTOCOL } from './protocol.ts';
import type { NodeApiServer } from './server/server.ts';

/** How long an idle connection is reused; an older one may have died unnoticed. */
const IDLE_MS = 30_000;

export interface NodeApiClientComponents {
  readonly links: MemberLinks;
  readonly server: NodeApiServer;
  /** This node's ID; '' outside a swarm. */
  readonly ownId: () => string;
}

/** An HTTP client for the engines of all nodes, over member links. */
export class NodeApiClient {
  readonly #components: NodeApiClientComponents;
  readonly #agent: Agent;

  constructor(components: NodeApiClientComponents) {
    this.#components = components;
    this.#agent = new LinkAgent(components.links);
  }

  /** The request fails with SWM_UNAVAILABLE if the node is unreachable. */
  request(
    nodeId: string,
    options: Pick<ClientRequestArgs, 'method' | 'path' | 'headers'>,
    onBehalfOf?: IncomingMessage,
  ) {
    const { server, ownId } = this.#components;
    const transport =
      nodeId === ownId()
        ? { createConnection: () => server.connect(nodeId, onBehalfOf) }
        : { agent: this.#agent, host: nodeId };
    return request({ ...options, ...transport });
  }

  stop(): void {
    this.#agent.destroy();
  }
}

/** Treats a request's host as a node ID. */
class LinkAgent extends Agent {
  readonly #links: MemberLinks;

  constructor(links: MemberLinks) {
    super({ keepAlive: true, timeout: IDLE_MS });
    this.#links = links;
  }

  override createConnection(
    { host }: ClientRequestArgs,
    callback: (error: Error | null, connection: Duplex) => void,
  ): undefined {
    // The transport has its own timeout.
    const { signal } = new AbortController();
    this.#links.dial(host ?? '', LINK_PROTOCOL, signal).then(
      // `tls.connect` ignores `noDelay`, and a transfer waits for the answer to each small probe.
      (connection) => callback(null, connection.setKeepAlive(true, KEEP_ALIVE_MS).setNoDelay()),
      (error: Error) => callback(error, undefined as unknown as Duplex),
    );
  }
}
