import { EndpointRecord } from '../../proto/gen/swarm/gossip.ts';
import { type EndpointAddresses, hasIpv6, numberOf } from '../base/dual-stack.ts';
import type { EndpointConfig, SandboxState } from '../base/types.ts';
import type { LocalEndpoint } from '../overlay/plan.ts';
import type { Sandbox, SandboxEndpoint } from './sandbox.ts';

/** The row that tells other nodes of an endpoint on an overlay. */
export function endpointRecordOf(sandbox: Sandbox, endpoint: SandboxEndpoint): EndpointRecord {
  const { aliases, grant = '', network, service } = endpoint.config;
  const { canary } = sandbox.config;
  return EndpointRecord.fromPartial({
    grant: Buffer.from(grant, 'base64'),
    name: sandbox.config.containerName,
    aliases: [...aliases],
    serviceDisabled: service !== undefined && !sandbox.serviceEnabled,
    serviceStarting: service !== undefined && (sandbox.serviceStarting || sandbox.isBackup),
    unready: service !== undefined && !sandbox.wasReady,
    canary,
    ...(canary?.isRoutedOnly && { serviceDisabled: true, servesRoutes: sandbox.serviceEnabled }),
    containerId: sandbox.id,
    hostname: sandbox.config.hostname,
    // Answers are made for the way outside before they take the one back.
    ipv6: network.ingress && [network, sandbox.egress].every((one) => one && hasIpv6(one)),
  });
}

/** The same endpoint as the overlay has it. */
export function overlayEndpoint(
  { netns, config: { configuresNetwork = false, containerName } }: Sandbox,
  { config, address, mac, ifname }: SandboxEndpoint,
): LocalEndpoint {
  const { endpointId: id, grant = '' } = config;
  // All stacks share the ingress network, where another task's address would divert its requests.
  const speaksForOthers = configuresNetwork && !config.network.ingress;
  return { id, address, mac, grant, netns, ifname, containerName, speaksForOthers };
}

/** Records an unpaired IPv6 address with its IPv4 address or ordinal, which `endpointsOf` could not derive. */
export function withAllocation(
  { ipv6Address: _, ...config }: EndpointConfig,
  { address, ipv6Address }: EndpointAddresses,
): EndpointConfig {
  return ipv6Address ? { ...config, addresses: [address], ipv6Address } : config;
}

/** The endpoints of a previous run, as it wired them. */
export function endpointsOf(
  state: SandboxState,
  hasLink: (ifname: string) => boolean,
): SandboxEndpoint[] {
  return state.endpoints.flatMap((config) => {
    const info = state.info.endpoints.find((entry) => entry.endpointId === config.endpointId);
    if (!info) return [];
    const { ifname, macAddress: mac, gateway } = info;
    // `leaveSwarm` removes the overlay devices of standalone containers; their stored state still has them.
    const isStandalone = config.network.driver === 'overlay' && !config.service;
    if (isStandalone && !state.config.configuresNetwork && !hasLink(ifname)) return [];
    const {
      addresses: [own = ''],
      ipv6Address,
    } = config;
    if (ipv6Address) return [{ config, ifname, mac, gateway, address: own, ipv6Address }];
    const address = numberOf(config.network, info.addresses) ?? '';
    return [{ config, ifname, mac, gateway, address }];
  });
}

export function networksIn(running: readonly SandboxState[]): Set<string> {
  return new Set(running.flatMap(({ endpoints }) => endpoints.map(({ network }) => network.id)));
}
