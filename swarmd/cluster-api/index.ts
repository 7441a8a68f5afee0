import type { FastifyRequest } from 'fastify';
import type { Clock } from '../../common/async/clock.ts';
import type { Startable } from '../../common/async/startable.ts';
import type { MemberLinks } from '../../netdriver/index.ts';
import type { PortConfig } from '../../proto/gen/swarm/types.ts';
import type { Engines } from '../api/access/engines.ts';
import { guardRoutes } from '../api/access/guard.ts';
import { checkManagerPreconditions } from '../api/access/manager-precondition.ts';
import { emptyApp } from '../api/app.ts';
import { auditRequests } from '../api/audit/hook.ts';
import type { EntryProxies } from '../api/entry/proxies.ts';
import type { ListenAddress, PortsInUse, RequestListener } from '../api/index.ts';
import { rootListener } from '../api/root-listener.ts';
import type { PeerImages } from '../api/tag-versions.ts';
import type { NodeAudit } from '../audit/cluster-reader.ts';
import type { AuditQuery } from '../audit/query.ts';
import { networkDoctorRoutes } from '../diagnostics/doctor/route.ts';
import { findHostListeners } from '../diagnostics/host-listeners.ts';
import { networkTraceRoutes } from '../diagnostics/trace/route.ts';
import { NodeApiClient } from '../node-rpc/client.ts';
import { ClusterCall } from '../node-rpc/cluster-call.ts';
import { remoteProxies } from '../node-rpc/entry-proxies.ts';
import { requestCopy } from '../node-rpc/image-copy.ts';
import { Locator } from '../node-rpc/locator.ts';
import { LINK_PROTOCOL, type WantedImage } from '../node-rpc/protocol.ts';
import { NodeApiServer, type NodeApiServerComponents } from '../node-rpc/server/server.ts';
import { clusterEngines } from './engines.ts';
import { peerImages } from './images/peer-images.ts';
import { readRemoteAudit } from './merge/audit.ts';
import { containerRoutes } from './routes/containers.ts';
import { eventRoutes } from './routes/events.ts';
import { imageRoutes } from './routes/images.ts';
import { networkRoutes } from './routes/networks.ts';
import { stackPullRoutes } from './routes/stack-pull.ts';
import { stackVolumeRoutes } from './routes/stack-volumes.ts';
import { systemRoutes } from './routes/system.ts';
import { usageRoutes } from './routes/usage.ts';
import { volumeArchiveRoutes } from './routes/volume-archives.ts';
import { volumeCopyRoutes } from './routes/volume-copies.ts';
import { volumeRoutes } from './routes/volumes.ts';

export const ROUTES = [
  systemRoutes,
  containerRoutes,
  imageRoutes,
  networkRoutes,
  networkDoctorRoutes,
  networkTraceRoutes,
  stackPullRoutes,
  stackVolumeRoutes,
  volumeRoutes,
  volumeArchiveRoutes,
  volumeCopyRoutes,
  eventRoutes,
  usageRoutes,
] as const;

/** `route` also handles all swarm routes of the cluster API. */
export interface ClusterApiComponents extends NodeApiServerComponents {
  readonly links: MemberLinks;
  readonly clock: Clock;
}

export interface ClusterApi extends Startable {
  readonly engines: NodeApiClient;
  /** For requests that another listener has authenticated. */
  readonly route: RequestListener;
  readonly volumes: Engines['volumes'];
  /** Replicates an image to another node. Rejects if that fails. */
  copyImage(nodeId: string, image: WantedImage, signal: AbortSignal): Promise<void>;
  peerImages(request: FastifyRequest): PeerImages;
  entryProxies(request: FastifyRequest): EntryProxies;
  findHostListeners(request: FastifyRequest, ports: readonly PortConfig[]): Promise<PortsInUse>;
  readRemoteAudit(
    request: FastifyRequest,
    queryFor: (nodeId: string) => AuditQuery,
  ): Promise<NodeAudit[]>;
}

/** Exposes this node's engine to the managers and, on a manager, serves all engines as one. */
export function createClusterApi(
  components: ClusterApiComponents,
  { listen }: { readonly listen: readonly ListenAddress[] },
): ClusterApi {
  const { clock, links, logger, node, route } = components;
  const server = new NodeApiServer(components);
  const engines = new NodeApiClient({ links, server, ownId: () => node.state().nodeId });
  const app = emptyApp(logger);
  auditRequests(app, components);
  const parts = { node, engines, clock, logger, locator: new Locator() };
  const allEngines = clusterEngines(parts);
  checkManagerPreconditions(app, parts);
  guardRoutes(app, node, allEngines);
  for (const routes of ROUTES) routes(app, parts);
  app.setNotFoundHandler((request, reply) => {
    reply.hijack();
    request.raw.url = request.originalUrl;
    route(request.raw, reply.raw);
  });
  const answer: RequestListener = (request, response) => app.routing(request, response);
  const listeners = listen.map((address) => rootListener(answer, address));
  return {
    engines,
    route: answer,
    volumes: allEngines.volumes,
    copyImage: (nodeId, image, signal) => requestCopy(engines, nodeId, image, signal),
    peerImages: (request) => peerImages(new ClusterCall(parts, request)),
    entryProxies: (request) => remoteProxies(new ClusterCall(parts, request)),
    findHostListeners: (request, ports) =>
      findHostListeners({ call: new ClusterCall(parts, request), clock }, ports),
    readRemoteAudit: (request, queryFor) =>
      readRemoteAudit(new ClusterCall(parts, request), queryFor),
    async start() {
      await app.ready();
      links.serve(LINK_PROTOCOL, server.accept);
      for (const listener of listeners) await listener.start();
    },
    async stop() {
      await Promise.all(listeners.map((listener) => listener.stop()));
      engines.stop();
      await app.close();
    },
  };
}
