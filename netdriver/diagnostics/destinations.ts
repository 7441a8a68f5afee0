import { outerPort } from '../../common/cluster/data-path-ports.ts';
import { outerMtu, overlayMtu } from '../../common/cluster/overlay-mtu.ts';
import { MTU_OPTION } from '../../common/docker/networks/network-options.ts';
import { endpointIpv6, ipv4For } from '../base/dual-stack.ts';
import { ipOf, macOf } from '../base/ipv4.ts';
import { overlayNetns } from '../base/names.ts';
import type { NetworkConfig } from '../base/types.ts';
import type { Kernel, LinkOp } from '../kernel/types.ts';
import { HOST, isKernelError } from '../kernel/types.ts';
import type { Overlay } from '../overlay/overlay.ts';
import type { Overlays } from '../overlay/overlays.ts';
import { encryptionIn } from '../overlay/tunnels.ts';
import { describeDrift } from '../reconcile/describe-drift.ts';
import type { EndpointEntry } from '../records/endpoint.ts';
import type { Records } from '../records/records.ts';
import { ownAddresses, type Sandbox, type SandboxEndpoint } from '../sandbox/sandbox.ts';
import { sourceTo } from './connect.ts';
import type { Candidate, Destination, TracedNetwork, TracedProtocol } from './types.ts';

const DEFAULT_MTU = 1500;
const ALL_IPV4 = '0.0.0.0';

export interface DestinationComponents {
  readonly kernel: Kernel;
  readonly overlays: Overlays;
  readonly records: Records;
  readonly sandboxes: () => Iterable<Sandbox>;
}

/** See `TracerApi.destination`. */
export function destinationOf(
  components: DestinationComponents,
  sandbox: Sandbox | undefined,
  target: { readonly address: string; readonly port: number },
): Destination {
  const { kernel, overlays } = components;
  const { address } = target;
  let egress: Pick<Destination, 'nextHop' | 'failure'>;
  try {
    egress = { nextHop: kernel.nextHop(sandbox?.netns ?? HOST, address) };
  } catch (error) {
    if (!isKernelError(error)) throw error;
    egress = { failure: error.code };
  }
  const networks = [...(sandbox?.endpoints.values() ?? [])].map(({ config }) => config.network);
  for (const { id } of networks) {
    const overlay = overlays.get(id);
    const found = overlay && onOverlay(components, overlay, target);
    if (found) return { ...egress, ...found };
  }
  const local = [...components.sandboxes()].flatMap((one) =>
    [...one.endpoints.values()]
      .filter((endpoint) => isBridge(endpoint) && hasAddress(endpoint, address))
      .map((endpoint) => ({ one, endpoint })),
  );
  // Networks of one node may have the same subnet as others of another, never as their own.
  const [neighbour] = local;
  if (!neighbour) return { ...egress, candidates: [] };
  const { endpoint, one } = neighbour;
  const candidates = [localCandidate(components, one, target)];
  return { ...egress, network: tracedNetwork(endpoint.config.network, overlays), candidates };
}

/** See `TracerApi.entry`. */
export function entryOf(
  components: DestinationComponents,
  protocol: TracedProtocol,
  { address, port }: { readonly address: string; readonly port: number },
): Destination {
  const { kernel, overlays } = components;
  const ingress = overlays.ingress;
  const plans = ingress?.plans(address.includes(':')) ?? [];
  const { addresses, ipv6 } = kernel.state(HOST);
  const devices = [...addresses, ...ipv6.addresses].filter((one) => ipOf(one.address) === address);
  const places = [address, ...devices.map(({ dev }) => dev)];
  const published = plans
    .flatMap(({ ports }) => ports)
    .find(
      ({ last, on, port: first, ...one }) =>
        one.protocol === protocol &&
        first <= port &&
        port <= (last ?? first) &&
        (!on || on.places.some((place) => places.includes(place))),
    );
  if (ingress?.balancer && published) {
    const { source: gate } = sourceTo(kernel, ingress.balancer.sandbox.netns, address);
    return {
      ...(gate ? { gate } : {}),
      ...(published.on ? { hostSide: published.on.address } : {}),
      network: tracedNetwork(ingress.network, overlays),
      balancer: ingress.balancer.sandbox.netns,
      candidates: candidatesOf(components, ingress, published.backends, port),
    };
  }
  const elsewhere: string[] = [];
  for (const sandbox of components.sandboxes()) {
    const { ports, egress } = sandbox;
    if (!egress) continue;
    const inside = address.includes(':') ? endpointIpv6(egress, egress) : ipOf(egress.address);
    for (const { containerPort, hostIp } of ports.filter(
      (p) => p.hostPort === port && p.protocol === protocol,
    )) {
      if (inside && isBoundAt(hostIp, address, places)) {
        return {
          candidates: [
            localCandidate(components, sandbox, { address: inside, port: containerPort }),
          ],
        };
      }
      elsewhere.push(isEverywhere(hostIp) ? ALL_IPV4 : hostIp);
    }
  }
  // The program that has the port then is swarmd, which only holds it.
  if (elsewhere.length > 0) return { candidates: [], elsewhere };
  const program = kernel.portOwner(HOST, protocol, port);
  return { candidates: [], ...(program ? { program } : {}) };
}

const isEverywhere = (hostIp: string): boolean => hostIp === '' || hostIp === '::';

function isBoundAt(hostIp: string, address: string, places: readonly string[]): boolean {
  if (hostIp === ALL_IPV4) return !address.includes(':');
  return isEverywhere(hostIp) || places.includes(hostIp);
}

function onOverlay(
  components: DestinationComponents,
  overlay: Overlay,
  { address, port }: { readonly address: string; readonly port: number },
): Pick<Destination, 'network' | 'balancer' | 'candidates'> | undefined {
  const { network, balancer } = overlay;
  const traced = tracedNetwork(network, components.overlays);
  const services = overlay.plans(address.includes(':')).flatMap((plan) => plan.services);
  const service = services.find(({ vip }) => vip === address);
  if (balancer && service) {
    const candidates = candidatesOf(components, overlay, service.backends, port);
    return { network: traced, balancer: balancer.sandbox.netns, candidates };
  }
  const rows = components.records.lingeringEndpoints(network.id);
  const ipv4 = ipv4Of(network, address);
  if (!rows.some(({ record }) => record.endpointIp === ipv4)) return undefined;
  const backends = [{ ip: address, weight: 1 }];
  return { network: traced, candidates: candidatesOf(components, overlay, backends, port) };
}

function candidatesOf(
  { overlays, records }: DestinationComponents,
  { devices, network }: Overlay,
  backends: readonly { readonly ip: string; readonly weight: number }[],
  port: number,
): Candidate[] {
  const rows = new Map(
    records.lingeringEndpoints(network.id).map((row) => [row.record.endpointIp, row]),
  );
  const places = new Map(records.peers(network.id).map(({ ip, vtep }) => [ip, vtep]));
  const source = overlays.identity?.dataPathAddr ?? '';
  const wrong = devices.peers.differences();
  return backends.flatMap(({ ip: address, weight }): Candidate[] => {
    const ip = ipv4Of(network, address);
    const row = rows.get(ip);
    if (!row) return [];
    const isRemote = row.owner !== overlays.identity?.nodeId;
    const destination = places.get(ip);
    const isClear = isRemote && destination && !encryptionIn(network);
    const unheard = isRemote && !destination ? ['no gossip entry locating its node'] : [];
    return [
      {
        name: shortName(row.record.name),
        nodeId: row.owner,
        containerId: row.record.containerId,
        ...{ address, port, weight, targetPort: targetOf(row, port) },
        ...(isClear ? { wire: { source, destination } } : {}),
        lacks: [...unheard, ...wrong.filter((op) => concerns(op, ip)).map(describeDrift)],
      },
    ];
  });
}

/** Only the rows of the ingress network have ports that lead to others. */
function targetOf({ record }: EndpointEntry, port: number): number {
  return record.ingressPorts.find((one) => one.publishedPort === port)?.targetPort ?? port;
}

/** `web.1` for `web.1.<task id>`: nobody can remember that. */
const shortName = (name: string): string => name.replace(/\.[0-9a-z]{25}$/, '');

function concerns(op: LinkOp, ip: string): boolean {
  return ('ip' in op && op.ip === ip) || ('mac' in op && op.mac === macOf(ip));
}

function localCandidate(
  { overlays }: DestinationComponents,
  { config, id }: Sandbox,
  target: { readonly address: string; readonly port: number },
): Candidate {
  const nodeId = overlays.identity?.nodeId ?? '';
  return {
    name: shortName(config.containerName),
    ...{ nodeId, containerId: id, ...target, targetPort: target.port },
    ...{ weight: 1, lacks: [] },
  };
}

/** Whoever has an address of IPv6 is known by that of IPv4. */
function ipv4Of(network: NetworkConfig, address: string): string {
  return address.includes(':') ? (ipv4For(network, address) ?? '') : address;
}

function hasAddress(endpoint: SandboxEndpoint, wanted: string): boolean {
  return ownAddresses(endpoint).some((address) => ipOf(address) === wanted);
}

const isBridge = ({ config }: SandboxEndpoint): boolean => config.network.driver === 'bridge';

/** As packets of it meet it on this node. */
export function tracedNetwork(network: NetworkConfig, overlays: Overlays): TracedNetwork {
  const { driver, id, name, options } = network;
  if (driver === 'overlay') {
    const mtu = overlayMtu(network);
    const encryption = encryptionIn(network);
    return {
      ...{ id, name, isOverlay: true, netns: overlayNetns(id), mtu },
      overhead: outerMtu(network) - mtu,
      dataPathPort: outerPort(encryption, overlays.dataPathPort),
      isEsp: encryption === 'esp',
    };
  }
  const mtu = Number(options[MTU_OPTION]) || DEFAULT_MTU;
  const underlay = { mtu, overhead: 0, dataPathPort: 0, isEsp: false };
  return { id, name, isOverlay: false, netns: HOST, ...underlay };
}
