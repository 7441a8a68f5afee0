import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { join } from 'node:path';
import type { TestContext } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { systemClock } from '../../../../common/async/clock.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { MemberLinks } from '../../../../netdriver/index.ts';
import { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import type { AuditLog } from '../../../../swarmd/audit/audit-log.ts';
import { type ClusterApi, createClusterApi } from '../../../../swarmd/cluster-api/index.ts';
import { NodeApiServer } from '../../../../swarmd/node-rpc/server/server.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { type ApiBench, addNode, apiBench, NODE_ID } from '../api/bench.ts';

export interface TestCluster {
  readonly manager: ApiBench;
  readonly worker: ApiBench;
  readonly socketPath: string;
  readonly api: ClusterApi;
  /** Makes the worker unreachable, while the managers still consider it up. */
  cut(): void;
  /** Like `cut`, but connection attempts hang. Resolves at the first attempt. */
  freeze(): Promise<void>;
}

interface AuditLogs {
  readonly manager: AuditLog;
  readonly worker: AuditLog;
}

/** The worker's disk space. */
export const DISK_BYTES = 1e9;
export const WORKER_ID = 'nodebbbbbbbbbbbbbbbbbbbbb';

/** A manager `host1` with the cluster API and a worker `host2`, connected over loopback. */
export async function testCluster(
  t: TestContext,
  clock = systemClock,
  audit?: AuditLogs,
): Promise<TestCluster> {
  const manager: ApiBench = await apiBench({
    peerImages: (request) => api.peerImages(request),
    entryProxies: (request) => api.entryProxies(request),
    ...(audit && {
      audit: audit.manager,
      clock,
      readRemoteAudit: (...args) => api.readRemoteAudit(...args),
    }),
  });
  const worker = await apiBench({ swarm: false, audit: audit?.worker });
  await addNode(manager.control, WORKER_ID, 'host2', NodeRole.WORKER);
  await Promise.all([manager.app.ready(), worker.app.ready()]);
  const nodeApi = new NodeApiServer({
    node: worker.node,
    audit: audit?.worker,
    logger: silentLogger,
    route: (request, response) => worker.app.routing(request, response),
    keepImage: async ({ bytes, reference }) => {
      if (bytes > DISK_BYTES) throw new Error('not enough disk space');
      await worker.node.engine.images.pull(reference, {});
    },
  });
  const caller = GossipPeer.fromPartial({ nodeId: NODE_ID, isManager: true });
  const server = createServer({ allowHalfOpen: true }, (socket) => {
    nodeApi.accept(caller, socket as TLSSocket);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const { port } = server.address() as { port: number };
  let isCut = false;
  let onFrozenDial: (() => void) | undefined;
  const links = new MemberLinks();
  const open = new Set<Socket>();
  links.follow({
    async dialLink() {
      if (onFrozenDial) return new Promise(onFrozenDial);
      if (isCut) throw new Error('the cable is out');
      const socket = connect({ port, host: '127.0.0.1' });
      open.add(socket);
      await once(socket, 'connect');
      return socket as TLSSocket;
    },
  });
  const socketPath = join(await tempDir(t), 'cluster.sock');
  const api = createClusterApi(
    {
      node: manager.node,
      audit: audit?.manager,
      links,
      clock,
      logger: silentLogger,
      route: (request, response) => manager.app.routing(request, response),
      keepImage: async () => undefined,
    },
    { listen: [{ kind: 'unix', path: socketPath }] },
  );
  await api.start();
  const cut = () => {
    isCut = true;
    for (const socket of open) socket.destroy();
  };
  const freeze = () =>
    new Promise<void>((resolve) => {
      cut();
      onFrozenDial = () => resolve();
    });
  onEnd(t, async () => {
    await api.stop();
    cut();
    server.close();
  });
  return { api, manager, worker, socketPath, cut, freeze };
}
