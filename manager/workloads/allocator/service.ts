import { failedPrecondition } from '../../../common/base/errors.ts';
import { VIP_OPTION } from '../../../common/docker/networks/network-options.ts';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import type { Network, Service, VirtualIP } from '../../../proto/gen/swarm/objects.ts';
import {
  type NetworkAttachmentConfig,
  EndpointSpec_ResolutionMode as ResolutionMode,
} from '../../../proto/gen/swarm/specs.ts';
import {
  findIngress,
  isAllocated,
  isOverlay,
  requireNetwork,
} from '../../model/networks/networks.ts';
import { networksOf } from '../../model/specs/specs.ts';
import { isSameEndpointSpec } from '../../store/encoding/shared-parts.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';
import { heldAddressOf, takeAddresses, takeRequested } from './addresses.ts';
import { formerVip } from './former-vips.ts';
import { allocatePorts, hasIngressPorts } from './ports.ts';

/**
 * What a service needs of the cluster: its published ports and one virtual IP per overlay, the
 * ingress first. What it has and still needs is kept; the rest is free once the result is written,
 * which must happen in the same transaction.
 * An address that the user chose for a network is that one, or SWM_CONFLICT when another has it.
 * Throws SWM_INVALID_ARGUMENT ("port '80' is already in use by service 'web' (id) as an ingress
 * port", ...), SWM_NOT_FOUND for an unknown network and SWM_RESOURCE_EXHAUSTED.
 */
export function allocateService(tx: WriteTx, service: Service): Service {
  // Proxies connect to the tasks' own addresses, so routes need the network but no VIP.
  if (isRouted(service.spec?.endpoint)) requireIngress(tx);
  const ports = allocatePorts(tx, service);
  const networks = virtualIpNetworks(tx, service);
  const held = service.endpoint?.virtualIps ?? [];
  const chosen = chosenAddresses(tx, service);
  const virtualIps = networks.map((network): VirtualIP => {
    const address = chosen.get(network.id);
    if (address !== undefined) {
      requireAllocated(network);
      const [addr = ''] = takeRequested(tx, network, [address], service.id);
      return { networkId: network.id, addr };
    }
    const kept = held.find(({ networkId, addr }) => networkId === network.id && addr !== '');
    return (
      kept ?? {
        networkId: network.id,
        addr: formerVip(tx, service, network.id) ?? takeVirtualIp(tx, network),
      }
    );
  });
  return { ...service, endpoint: { spec: service.spec?.endpoint, ports, virtualIps } };
}

/** The networks that a service's template names, in its order, and how its tasks are attached. */
function serviceNetworks(tx: ReadTx, { spec }: Service): [Network, NetworkAttachmentConfig][] {
  return networksOf(spec).map((config) => [requireNetwork(tx, config.target), config]);
}

/** What the user wants the virtual addresses to be, by the network's id. */
function chosenAddresses(tx: ReadTx, service: Service): ReadonlyMap<string, string> {
  return new Map(
    serviceNetworks(tx, service).flatMap(([network, { driverAttachmentOpts }]) => {
      const address = driverAttachmentOpts[VIP_OPTION];
      return address === undefined ? [] : [[network.id, address]];
    }),
  );
}

/** True when what `allocateService` would give is there already. */
export function isServiceAllocated(tx: ReadTx, service: Service): boolean {
  const { endpoint } = service;
  if (!endpoint) return false;
  if (!isSameEndpointSpec(endpoint.spec, service.spec?.endpoint)) return false;
  const networks = virtualIpNetworks(tx, service);
  const chosen = chosenAddresses(tx, service);
  const held = new Map(endpoint.virtualIps.map(({ networkId, addr }) => [networkId, addr]));
  return (
    networks.length === held.size &&
    networks.every((network) => {
      const addr = held.get(network.id);
      const address = chosen.get(network.id);
      return address ? addr?.split('/')[0] === heldAddressOf(network, address) : Boolean(addr);
    })
  );
}

function virtualIpNetworks(tx: ReadTx, service: Service): Network[] {
  const endpoint = service.spec?.endpoint;
  const overlays = serviceNetworks(tx, service)
    .map(([network]) => network)
    .filter(isOverlay);
  if (endpoint?.mode === ResolutionMode.DNSRR) return [];
  if (!hasIngressPorts(endpoint?.ports ?? [])) return unique(overlays);
  return unique([requireIngress(tx), ...overlays]);
}

export function requireIngress(tx: ReadTx): Network {
  const ingress = findIngress(tx);
  if (ingress) return ingress;
  throw failedPrecondition(
    'service needs ingress network, but no ingress network is present',
    'Published ports and routes use it: run "swarmctl network create --driver overlay --ingress ingress".',
  );
}

/** Addresses can only be taken from a network that has its subnets. */
export function requireAllocated(network: Network): void {
  if (isAllocated(network)) return;
  const name = network.spec?.annotations?.name;
  throw failedPrecondition(`network ${name} is not allocated yet`);
}

/** The IPv4 address: where the network has two families, the other one follows from it. */
function takeVirtualIp(tx: WriteTx, network: Network): string {
  requireAllocated(network);
  return takeAddresses(tx, network)[0] as string;
}

function unique(networks: readonly Network[]): Network[] {
  return [...new Map(networks.map((network) => [network.id, network])).values()];
}
