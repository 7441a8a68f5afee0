import { isOrdinal } from '../../common/net/dual-stack.ts';
import { addressesOf, type EndpointAddresses, primaryAddressOf } from '../base/dual-stack.ts';
import { INGRESS_SANDBOX_KEY } from '../base/names.ts';
import type { NetworkConfig, NetworkView, ServiceView } from '../base/types.ts';
import { balancerName } from '../overlay/balancer-endpoint.ts';
import type { Overlay } from '../overlay/overlay.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import type { Sandbox } from '../sandbox/sandbox.ts';

type ContainerView = NetworkView['containers'][string];

/** A network that only this node has. */
export function localView(network: NetworkConfig, sandboxes: Iterable<Sandbox>): NetworkView {
  const containers = containersOn(network, sandboxes);
  return { config: network, containers, peers: [], services: [] };
}

/** An overlay as this node sees it: its own endpoints, and everybody's services. */
export function overlayView(
  overlay: Overlay,
  sandboxes: Iterable<Sandbox>,
  world: {
    peers: NetworkView['peers'];
    rows: readonly EndpointEntry[];
    /** Node id to its address on the data path. */
    hosts: ReadonlyMap<string, string>;
    lbIndex: (serviceId: string) => number;
  },
): NetworkView {
  const { network } = overlay;
  return {
    config: network,
    containers: { ...containersOn(network, sandboxes), ...balancerView(overlay) },
    peers: world.peers,
    services: servicesOf(network, world),
  };
}

function containersOn(
  network: NetworkConfig,
  sandboxes: Iterable<Sandbox>,
): Record<string, ContainerView> {
  const result: Record<string, ContainerView> = {};
  for (const sandbox of sandboxes) {
    const endpoint = sandbox.endpoints.get(network.id);
    if (!endpoint) continue;
    result[sandbox.id] = {
      name: sandbox.config.containerName,
      endpointId: endpoint.config.endpointId,
      macAddress: endpoint.mac,
      ...addressesIn(network, endpoint),
    };
  }
  return result;
}

/** How a view lists an overlay's load balancer among its containers. */
export function loadBalancerNames(network: Pick<NetworkConfig, 'ingress' | 'name'>): {
  readonly key: string;
  readonly name: string;
} {
  const key = network.ingress ? INGRESS_SANDBOX_KEY : `lb-${network.name}`;
  return { key, name: balancerName(network) };
}

function balancerView({ network, balancer }: Overlay): Record<string, ContainerView> {
  if (!balancer) return {};
  const { id, mac, address } = balancer.endpoint;
  const { key, name } = loadBalancerNames(network);
  const addresses = addressesIn(network, { address });
  return { [key]: { name, endpointId: id, macAddress: mac, ...addresses } };
}

function addressesIn(
  network: NetworkConfig,
  { address, ipv6Address: unpaired }: EndpointAddresses,
): Pick<ContainerView, 'ipv4Address' | 'ipv6Address'> {
  const ipv6Address =
    addressesOf(network, address, unpaired).find((one) => one.includes(':')) ?? '';
  return { ipv4Address: isOrdinal(address) ? '' : address, ipv6Address };
}

/** By service name; balancers and standalone containers are under ''. */
function servicesOf(
  network: NetworkConfig,
  world: {
    rows: readonly EndpointEntry[];
    hosts: ReadonlyMap<string, string>;
    lbIndex: (serviceId: string) => number;
  },
): ServiceView[] {
  const names = [...new Set(world.rows.map(({ record }) => record.serviceName))].sort();
  return names.map((name) => {
    const rows = world.rows.filter(({ record }) => record.serviceName === name);
    const first = rows[0]?.record;
    // Every task repeats the ports of its service.
    const ports = new Map<number, { targetPort: number; publishedPort: number }>();
    for (const { record } of rows) {
      for (const port of record.ingressPorts)
        ports.set(port.targetPort * 2 ** 16 + port.publishedPort, port);
    }
    const texts = [...ports.values()].map(
      (port) => `Target: ${port.targetPort}, Publish: ${port.publishedPort}`,
    );
    return {
      name,
      virtualIp: primaryAddressOf(network, first?.virtualIp ?? ''),
      ports: texts,
      localLBIndex: first?.serviceId ? world.lbIndex(first.serviceId) : 0,
      tasks: rows.map(({ key, owner, record }) => ({
        name: record.name,
        endpointId: key,
        endpointIp: primaryAddressOf(network, record.endpointIp),
        hostIp: world.hosts.get(owner) ?? '',
      })),
    };
  });
}
