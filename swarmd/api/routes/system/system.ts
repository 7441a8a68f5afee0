import type { FastifyReply } from 'fastify';
import {
  clusterLevel,
  dataPathStatus,
  dataPathWarnings,
  type ManagerApi,
  objectsOverLimits,
  requiredLevel,
  routeConflicts,
  storageWarnings,
} from '../../../../manager/index.ts';
import { callerOf } from '../../access/caller.ts';
import type { RouteGroup } from '../../components.ts';
import { swarmWarnings } from '../../convert/cluster/swarm-warnings.ts';
import {
  infoToApi,
  type SwarmFacts,
  swarmHeader,
  swarmInfoToApi,
  versionToApi,
} from '../../convert/cluster/system.ts';
import { clusterVersionWarnings } from '../../convert/cluster/version-warnings.ts';
import { readJson } from '../../http/json-body.ts';
import { warnOfIgnoredFields } from '../../ignored-fields.ts';
import type { SwarmNodeApi } from '../../node-api.ts';
import { portWarnings, reportedPortsInUse } from '../../ports-in-use.ts';

const SHOWN_WARNINGS = 5;

/** The daemon itself: ping, version, info, registry login. */
export const systemRoutes: RouteGroup = (app, components) => {
  const { node } = components;

  app.get('/_ping', async (_request, reply) => ping(node, reply).send('OK'));

  app.head('/_ping', async (_request, reply) =>
    ping(node, reply).header('content-length', '0').send(),
  );

  // Not of Docker's API.
  app.get('/whoami', async (request) => callerOf(request.raw));

  app.get('/version', async () => versionToApi(node.systemInfo(), `node ${process.version}`));

  app.get('/info', async () => {
    const { manager } = node;
    const warnings = swarmWarnings(manager?.members() ?? []);
    const conflicts = manager?.readLocal((tx) => routeConflicts(tx)) ?? [];
    const overLimits = manager
      ? await objectsOverLimits(components, (read) => manager.readLocal(read))
      : [];
    const facts = manager && swarmFacts(manager);
    const state = node.state();
    // This node's own are among the network driver's warnings.
    const inUse = manager?.readLocal((tx) => reportedPortsInUse(tx, state.nodeId));
    const versionWarnings =
      manager?.readLocal((tx) => clusterVersionWarnings(tx, state.nodeId)) ??
      state.versionWarnings ??
      [];
    const raft = {
      hasLeader: true,
      members: manager?.members() ?? [],
      storageFault: manager?.storageFault,
    };
    const storage = manager?.readLocal((tx) => storageWarnings({ tx, raft }, state.nodeId)) ?? [];
    return infoToApi({
      system: node.systemInfo(),
      containers: node.engine.list(),
      images: (await node.engine.images.list()).length,
      swarm: swarmInfoToApi(state, facts, warnings, versionWarnings),
      // `docker info` shows these, but not those of the swarm.
      warnings: [
        ...versionWarnings,
        ...node.netdriver.warnings(),
        ...(manager?.readLocal(dataPathWarnings) ?? []),
        ...shortened(node.engine.logWarnings(), 'problems with logs'),
        ...((await components.warnings?.()) ?? []),
        ...shortened(storage, 'nodes have disk problems'),
        ...shortened(portWarnings(inUse ?? new Map()), 'published ports are in use'),
        ...shortened(conflicts, 'subnets overlap routes of nodes'),
        ...shortened(overLimits, 'stored objects are over a limit'),
      ],
      now: components.clock.now(),
    });
  });

  app.post('/auth', async (request, reply) => {
    const body = await readJson(request);
    warnOfIgnoredFields(reply, 'POST /auth', body);
    await node.engine.images.login({
      username: body.string('username'),
      password: body.string('password'),
      identitytoken: body.string('identitytoken'),
      serveraddress: body.string('serveraddress'),
    });
    return { Status: 'Login Succeeded', IdentityToken: '' };
  });
};

/** One route may cover every network. */
function shortened(warnings: readonly string[], others: string): readonly string[] {
  const more = warnings.length - SHOWN_WARNINGS;
  if (more <= 0) return warnings;
  return [...warnings.slice(0, SHOWN_WARNINGS), `${more} more ${others}`];
}

/** Builder version 2 would promise `POST /build?version=2`; buildx uses `/grpc` whatever the version. */
function ping(node: SwarmNodeApi, reply: FastifyReply): FastifyReply {
  return reply
    .header('cache-control', 'no-cache, no-store, must-revalidate')
    .header('pragma', 'no-cache')
    .header('content-type', 'text/plain; charset=utf-8')
    .header('builder-version', '1')
    .header('swarm', swarmHeader(node.state(), node.manager !== undefined));
}

/** From this manager's own copy: `info` answers also while the swarm has no leader. */
function swarmFacts(manager: ManagerApi): SwarmFacts {
  return manager.readLocal((tx) => ({
    cluster: [...tx.all('cluster')][0],
    dataPath: [...tx.all('cluster')].map((cluster) => dataPathStatus(tx, cluster))[0],
    nodes: tx.count('node'),
    featureLevel: clusterLevel(tx),
    requiredFeatureLevel: requiredLevel(tx),
    // Nodes that only have the role are not counted: they are managers once they are Raft members.
    managers: manager.members().length,
  }));
}
