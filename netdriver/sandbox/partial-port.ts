import ipaddr from 'ipaddr.js';
import { groupBy } from '../../common/base/group-by.ts';
import { EPHEMERAL_PORT_MIN } from '../../common/workloads/tasks/listening.ts';
import type { PartialPort } from '../../proto/gen/swarm/types.ts';
import { ipOf } from '../base/ipv4.ts';
import { protocolName } from '../kernel/protocol.ts';
import type { Listener } from '../kernel/types.ts';
import { ownAddresses, type Sandbox, type SandboxEndpoint } from './sandbox.ts';

const WILDCARDS = ['0.0.0.0', '::'];

/** The lowest port that is bound on some of the container's networks, and closed on others. */
export function partialPortOf(
  sandbox: Sandbox,
  sockets: readonly Listener[],
): PartialPort | undefined {
  if (sockets.every(({ address }) => WILDCARDS.includes(address))) return undefined;
  const targets = ingressTargets(sandbox);
  // Other UDP sockets may be clients', and a server tells its peers the address of an ephemeral port.
  const isServer = (one: Listener) =>
    targets.has(keyOf(one)) || (one.protocol === 'tcp' && one.port < EPHEMERAL_PORT_MIN);
  const servers = sockets.filter(isServer).sort((a, b) => a.port - b.port);
  const networks = [...sandbox.endpoints.values()].map((one) => ({
    ...one.config.network,
    ips: ipsOf(one),
  }));
  const ingressIps = networks.find(({ ingress }) => ingress)?.ips ?? [];
  const forwarded = [...ingressIps, ...sandbox.hostnameAddresses.slice(0, 1)];
  for (const [port, group] of groupBy(servers, keyOf)) {
    const bound = group.map(({ address }) => canonical(address));
    const isBound = (ip: string) => bound.includes(ip);
    const address = networks.flatMap(({ ips }) => ips).find(isBound);
    if (!address || WILDCARDS.some(isBound)) continue;
    const closedNetworks = networks
      .filter(({ ingress, ips }) => !ingress && !ips.some(isBound))
      .map(({ name }) => name);
    const isClosedToIngress = targets.has(port) && !forwarded.some(isBound);
    if (closedNetworks.length === 0 && !isClosedToIngress) continue;
    return {
      port,
      address,
      closedNetworks,
      isClosedToIngress,
      isIngressAddress: ingressIps.includes(address),
    };
  }
  return undefined;
}

function ingressTargets({ ingress }: Sandbox): Set<string> {
  const { ingressPorts = [], routedPorts = [] } = ingress?.config.service ?? {};
  return new Set([
    ...ingressPorts.map(({ protocol, targetPort }) => `${targetPort}/${protocolName(protocol)}`),
    ...routedPorts.map(({ targetPort }) => `${targetPort}/tcp`),
  ]);
}

function keyOf({ port, protocol }: Listener): string {
  return `${port}/${protocol}`;
}

function ipsOf(endpoint: SandboxEndpoint): string[] {
  return ownAddresses(endpoint).map((cidr) => canonical(ipOf(cidr)));
}

/** The JVM binds IPv4 addresses as IPv4-mapped ones. */
function canonical(ip: string): string {
  return ip.includes(':') ? ipaddr.process(ip).toString() : ip;
}
