import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';
import type { Logger } from '../../../common/log/logger.ts';
import type { AcceptLink } from '../../../netdriver/index.ts';
import type {
  BackupJobs,
  KeptVolumes,
  VolumeStandbys,
  VolumeTransfers,
} from '../../../worker/index.ts';
import { asRoot, setProxiedRequest } from '../../api/access/caller.ts';
import { loggedUrl } from '../../api/app.ts';
import { skipAudit } from '../../api/audit/annotations.ts';
import { withoutVersion } from '../../api/http/api-version.ts';
import { connectionPair } from '../../api/http/connection-pair.ts';
import { httpErrorOf, notFound } from '../../api/http/errors.ts';
import type { SwarmNodeApi } from '../../api/index.ts';
import { type RequestListener, unboundApiServer } from '../../api/listener.ts';
import type { AuditLog } from '../../audit/audit-log.ts';
import {
  AUDIT_PATH,
  BACKUP_PATH,
  CALLER_HEADER,
  COPY_PATH,
  FACTS_PATH,
  imageWanted,
  KEEP_ALIVE_MS,
  KEPT_PATH,
  type KeepImage,
  NETWORK_PATH,
  PROXY_LOGS_PATH,
  PROXY_STATS_PATH,
  STANDBY_PATH,
  TRACER_PATH,
  TRANSFER_PATH,
  USAGE_PATH,
} from '../protocol.ts';
import { serveBackup } from './backup.ts';
import { nodeFacts } from './facts.ts';
import { serveKept } from './kept.ts';
import { serveProxy } from './proxy.ts';
import { serveStandby } from './standby.ts';
import { serveTracer } from './tracer.ts';
import { serveTransfer } from './transfer.ts';

type Handler = (
  node: SwarmNodeApi,
  query: URLSearchParams,
  components: NodeApiServerComponents,
) => Promise<object>;
const HANDLERS: Readonly<Record<string, Handler>> = {
  [FACTS_PATH]: nodeFacts,
  [USAGE_PATH]: ({ engine }) => engine.usage(),
  [AUDIT_PATH]: async (_node, query, { audit }) => {
    if (!audit) throw notFound('this node has no audit log');
    return audit.read(JSON.parse(query.get('query') ?? ''));
  },
  [NETWORK_PATH]: async ({ netdriver }, query) => ({
    ways: await netdriver.checkPaths(query.get('network') ?? undefined),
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
  readonly audit?: AuditLog | undefined;
  readonly backupJobs?: BackupJobs;
  readonly keptVolumes?: () => Promise<KeptVolumes>;
  readonly standbys?: VolumeStandbys;
  readonly volumeTransfers?: VolumeTransfers;
}

/** Serves this node's engine to managers, and logs their requests. */
export class NodeApiServer {
  readonly #components: NodeApiServerComponents;
  readonly #server: Server;
  readonly #managers = new WeakMap<Duplex, string>();

  constructor(components: NodeApiServerComponents) {
    this.#components = components;
    // Only managers connect, and they have authorized their own clients.
    this.#server = unboundApiServer(asRoot((request, response) => this.#handle(request, response)));
  }

  /** Accepts a member link. */
  readonly accept: AcceptLink = (peer, connection) => {
    if (!peer.isManager) {
      this.#components.logger.warn(
        { node: peer.nodeId },
        'rejected an engine connection from a node that is not a manager',
      );
      connection.destroy();
      return;
    }
    // A client that has closed a container's stdin still reads its output.
    connection.allowHalfOpen = true;
    connection.setKeepAlive(true, KEEP_ALIVE_MS);
    this.#serve(connection, peer.nodeId);
  };

  /** An in-process connection, for a manager that calls its own engine. */
  connect(nodeId: string, onBehalfOf?: IncomingMessage): Duplex {
    const { client, server } = connectionPair();
    if (onBehalfOf) setProxiedRequest(server, onBehalfOf);
    this.#serve(server, nodeId);
    return client;
  }

  #serve(connection: Duplex, manager: string): void {
    this.#managers.set(connection, manager);
    this.#server.emit('connection', connection);
  }

  #handle(request: IncomingMessage, response: ServerResponse): void {
    const { method, url = '', headers, socket } = request;
    const { backupJobs, keptVolumes, logger, node, route, standbys, volumeTransfers } =
      this.#components;
    const manager = this.#managers.get(socket);
    const [path = '', query] = withoutVersion(url).split('?');
    const isForProxy = path === PROXY_STATS_PATH || path === PROXY_LOGS_PATH;
    // These are polled every second or two, or repeated for each standby copy.
    const isForStandby =
      path === STANDBY_PATH || (path === TRANSFER_PATH && url.endsWith('&standby=true'));
    const level =
      isForProxy || isForStandby || path === USAGE_PATH || path === AUDIT_PATH ? 'debug' : 'info';
    logger[level](
      { manager, by: headers[CALLER_HEADER], method, url: loggedUrl(url) },
      'engine request from a manager',
    );
    const flushVolumes = () => node.flushVolumes();
    if (path === BACKUP_PATH && backupJobs) {
      void serveBackup({ jobs: backupJobs, flushVolumes }, request, response);
      return;
    }
    if (path === STANDBY_PATH && standbys) {
      void serveStandby({ standbys, flushVolumes }, request, response);
      return;
    }
    if (path === TRANSFER_PATH && volumeTransfers && standbys) {
      void serveTransfer(
        { transfers: volumeTransfers, standbys, logger, flushVolumes },
        new URLSearchParams(query),
        request,
        response,
      );
      return;
    }
    if (path === KEPT_PATH && keptVolumes) {
      void serveKept({ node, keptVolumes }, request, response);
      return;
    }
    if (isForProxy) {
      serveProxy(node.netdriver.proxy, path, request, response).catch((err: unknown) => {
        logger.debug({ err }, 'a query of the proxy ended early');
        response.destroy();
      });
      return;
    }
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
    // The manager records its client's request, once for all nodes.
    skipAudit(request);
    route(request, response);
  }
}
