import { DEFAULT_USER_PORT, USER_LISTENER } from '../../../common/api/access/users.ts';
import { conflict, invalid } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import { USER_LIMITS as LIMITS } from '../../../common/limits/users.ts';
import { isCertificateHost } from '../../../common/net/certificate-names.ts';
import { isPort, PORT_MAX } from '../../../common/net/port.ts';
import { PortConfig_Protocol as Protocol } from '../../../proto/gen/swarm/types.ts';
import type { NodeHost, UpdateUserPortRequest, UserPort } from '../../../proto/gen/swarm/users.ts';
import { type ControlContext, requireObject, writeObject } from '../../admission/write.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { entryListenersOf } from '../../model/routes/config.ts';
import type { ReadTx } from '../../store/types.ts';

/** Throws SWM_INVALID_ARGUMENT, and SWM_CONFLICT for a port that has another use. */
export async function updateUserPort(
  context: ControlContext,
  request: UpdateUserPortRequest,
): Promise<object> {
  await writeObject(context, 'cluster', (tx) => {
    const cluster = requireObject(tx, 'cluster', context.clusterId);
    const old = cluster.userPort;
    const userPort = patched(tx, old, request);
    const opens = userPort.isEnabled && (!old?.isEnabled || old.port !== userPort.port);
    const use = opens && useOf(tx, userPort.port);
    if (use) {
      throw conflict(
        `port ${userPort.port} cannot serve users: it is ${use}`,
        'Choose another with "swarmctl user config --port PORT".',
      );
    }
    const updated = { ...cluster, userPort };
    tx.update('cluster', updated);
    return updated;
  });
  return {};
}

function patched(tx: ReadTx, old: UserPort | undefined, request: UpdateUserPortRequest): UserPort {
  const port = request.port ?? old?.port ?? DEFAULT_USER_PORT;
  if (!isPort(port)) throw invalid(`invalid port ${port}: use 1 to ${PORT_MAX}`);
  checkLimit(LIMITS.serverNames, 'Names', request.names.length);
  for (const host of [...request.names, ...request.nodeHosts.map((each) => each.host)]) {
    if (!isCertificateHost(host))
      throw invalid(`"${host}" is neither a DNS name nor an IP address`);
  }
  for (const { nodeId } of request.nodeHosts) requireObject(tx, 'node', nodeId);
  return {
    isEnabled: request.isEnabled ?? old?.isEnabled ?? false,
    port,
    names: request.replacesNames ? [...new Set(request.names)] : (old?.names ?? []),
    nodeHosts: latestHosts(tx, [...request.nodeHosts, ...(old?.nodeHosts ?? [])]),
  };
}

/** Without duplicates and removed nodes. */
function latestHosts(tx: ReadTx, all: readonly NodeHost[]): NodeHost[] {
  const existing = all.filter(({ nodeId }) => tx.get('node', nodeId));
  return [...groupBy(existing, ({ nodeId }) => nodeId)].flatMap(([nodeId, own]) =>
    [...new Set(own.map(({ host }) => host))]
      .slice(0, LIMITS.nodeHosts.max)
      .map((host) => ({ nodeId, host })),
  );
}

function useOf(tx: ReadTx, port: number): string | undefined {
  const { httpPort, httpsPort } = entryListenersOf(tx);
  if (port === httpPort || port === httpsPort) return 'a port of routes';
  for (const { spec, endpoint } of tx.all('service')) {
    const isPublished = endpoint?.ports.some(
      ({ publishedPort, protocol }) => publishedPort === port && protocol === Protocol.TCP,
    );
    if (isPublished) return `published by service ${spec?.annotations?.name}`;
  }
  for (const { id, description } of tx.all('node')) {
    const isTaken = description?.listeners.some(
      (each) => each.port === port && each.protocol === Protocol.TCP && each.name !== USER_LISTENER,
    );
    if (isTaken) return `another listener of swarmd on node ${nodeName(tx, id)}`;
  }
  return undefined;
}
