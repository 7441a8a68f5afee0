import { SwarmError } from '../../../common/base/errors.ts';
import { type Encryption, encryptionOf } from '../../../common/docker/networks/network-options.ts';
import type { Network, Node } from '../../../proto/gen/swarm/objects.ts';
import type { NetworkAttachmentConfig, ServiceSpec } from '../../../proto/gen/swarm/specs.ts';
import type { PortConfig } from '../../../proto/gen/swarm/types.ts';
import type { ReadTx } from '../../store/types.ts';
import { networksOf } from '../specs/specs.ts';

const DEFAULT_DRIVER = 'overlay';
/** A node tells the others something of its own for each that its kernel has. */
const ENCRYPTIONS = {
  esp: { name: 'ESP', own: 'espNonce' },
  wireguard: { name: 'WireGuard', own: 'wireguardKey' },
} as const satisfies Record<Encryption, unknown>;
const LEGACY_INGRESS_LABEL = 'com.docker.swarm.internal';

export function driverOf(network: Network): string {
  return network.spec?.driverConfig?.name || DEFAULT_DRIVER;
}

/** Overlays have addresses of the cluster; networks of every other driver are each node's own. */
export function isOverlay(network: Network): boolean {
  return driverOf(network) === 'overlay';
}

/** What the kernel of a node lacks to have a container on the network; '' where it lacks nothing. */
export function missingEncryption(network: Network, node: Node | undefined): string {
  const encryption = isOverlay(network)
    ? encryptionOf(network.spec?.driverConfig?.options ?? {})
    : undefined;
  if (!encryption) return '';
  const { own, name } = ENCRYPTIONS[encryption];
  return node?.description?.[own].length ? '' : name;
}

export function isIngress(network: Network): boolean {
  const { annotations, ingress } = network.spec ?? {};
  if (ingress) return true;
  return annotations?.name === 'ingress' && LEGACY_INGRESS_LABEL in annotations.labels;
}

/** An ingress network with added subnets. They share its VXLAN id, and are not in its spec. */
export function isEnlarged(network: Network): boolean {
  if (!isIngress(network)) return false;
  const count = (ipam: Network['ipam']) =>
    ipam?.configs.filter(({ subnet }) => !subnet.includes(':')).length || 1;
  return count(network.ipam) > count(network.spec?.ipam);
}

export function enlargeAdvice(ingress: Network): string {
  return `Add a subnet with "swarmctl network enlarge ${networkName(ingress)}"; published ports keep working.`;
}

export function networkName(network: Network): string {
  return network.spec?.annotations?.name || network.id;
}

/** For messages: the name, and the id that tells it from its namesakes. */
export function describeNetwork(network: Network): string {
  return `${networkName(network)} (${network.id})`;
}

/** The one network that carries published ports and routes. */
export function findIngress(tx: ReadTx): Network | undefined {
  for (const network of tx.all('network')) if (isIngress(network)) return network;
  return undefined;
}

/** By id or name, as attachment configurations have it. */
export function findNetwork(tx: ReadTx, target: string): Network | undefined {
  return tx.get('network', target) ?? tx.find('network', { name: target })[0];
}

/** True once `allocateNetwork` did its work. */
export function isAllocated(network: Network): boolean {
  return network.driverState !== undefined;
}

/** Each protocol has a port space of its own. */
export function portKey({ protocol, publishedPort }: PortConfig): string {
  return `${protocol}/${publishedPort}`;
}

export function requireNetwork(tx: ReadTx, target: string): Network {
  const network = findNetwork(tx, target);
  if (network) return network;
  throw new SwarmError('SWM_NOT_FOUND', `network ${target} not found`);
}

export interface WantedAttachment {
  readonly network: Network;
  readonly config: NetworkAttachmentConfig;
}

/** The networks of a spec that names them by id. */
export function attachmentsOf(tx: ReadTx, spec: ServiceSpec): WantedAttachment[] {
  return networksOf(spec).flatMap((config) => {
    const network = tx.get('network', config.target);
    return network ? [{ network, config }] : [];
  });
}
