// The daemons' own listeners. A published port would take their traffic, because DNAT comes first.
import { USER_LISTENER } from '../../../common/api/access/users.ts';
import { append } from '../../../common/base/group-by.ts';
import { elide } from '../../../common/base/text.ts';
import { outerPort } from '../../../common/cluster/data-path-ports.ts';
import { bindTargetsOf, isAddress, portText } from '../../../common/edge/published-ports.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { parseIpPort } from '../../../common/net/ip-port.ts';
import type { Node, Service } from '../../../proto/gen/swarm/objects.ts';
import {
  type NodeListener,
  type PortConfig,
  PortConfig_Protocol as Protocol,
} from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { nodeName } from '../nodes/node-name.ts';

/** A worker's description is untrusted. */
const NAME_MAX = 32;

/** Names the listener whose traffic a port would take, as in `the dashboard listener of node a`. */
export type ReservedPorts = (port: PortConfig) => string | undefined;

export function reservedPorts(tx: ReadTx, nodes: Iterable<Node> = tx.all('node')): ReservedPorts {
  const byNumber = new Map<number, { listener: NodeListener; nodeId?: string; where?: string }[]>();
  for (const listener of dataPathListeners(tx)) append(byNumber, listener.port, { listener });
  // A node that is down needs its ports when it returns.
  for (const node of nodes) {
    for (const listener of listenersOf(node))
      append(byNumber, listener.port, { listener, nodeId: node.id });
  }
  const [cluster] = tx.all('cluster');
  if (cluster?.userPort?.isEnabled) {
    const { port } = cluster.userPort;
    const listener = { name: USER_LISTENER, protocol: Protocol.TCP, port, ip: '' };
    append(byNumber, port, { listener, where: 'the managers' });
  }
  byNumber.delete(0);
  return (port) => {
    const found = byNumber
      .get(port.publishedPort)
      ?.find(({ listener }) => captures(port, listener));
    if (!found) return undefined;
    const where = found.nodeId
      ? `node ${nodeName(tx, found.nodeId)}`
      : (found.where ?? 'every node');
    return `the ${elide(found.listener.name, NAME_MAX)} listener of ${where}`;
  };
}

/** For a service that had its port before the listener did. */
export function reservedPortWarnings(tx: ReadTx, service: Service | undefined): string[] {
  const ports = service?.endpoint?.ports ?? [];
  if (ports.length === 0) return [];
  const listenerOn = reservedPorts(tx);
  return ports.flatMap((port) => {
    const listener = listenerOn(port);
    if (!listener) return [];
    return `Published port ${portText(port)} is reserved for ${listener}. The service keeps it, and may take that listener's traffic: publish another port, or move the listener.`;
  });
}

/** Of an earlier release, which reports no listeners, the addresses that it advertises. */
function listenersOf({ description, managerStatus }: Node): readonly NodeListener[] {
  if (description?.listeners.length)
    return description.listeners.slice(0, CLUSTER_LIMITS.nodeListeners.max);
  return Object.entries({ Raft: managerStatus?.addr, gossip: description?.gossipAddr }).flatMap(
    ([name, address]) => {
      const port = parseIpPort(address ?? '')?.port;
      return port ? [{ name, protocol: Protocol.TCP, port, ip: '' }] : [];
    },
  );
}

/** These are settings of the cluster, which a node learns only after it has registered. */
function dataPathListeners(tx: ReadTx): NodeListener[] {
  const [cluster] = tx.all('cluster');
  const base = cluster?.vxlanUdpPort;
  if (!base) return [];
  const ports = {
    VXLAN: base,
    'encrypted VXLAN': outerPort('esp', base),
    WireGuard: outerPort('wireguard', base),
  };
  return Object.entries(ports).map(([name, port]) => ({
    name,
    protocol: Protocol.UDP,
    port,
    ip: '',
  }));
}

/** An interface may have any address. */
function captures(port: PortConfig, { protocol, ip }: NodeListener): boolean {
  if (port.protocol !== protocol) return false;
  const targets = bindTargetsOf(port);
  return !ip || !targets || targets.some((target) => target === ip || !isAddress(target));
}
