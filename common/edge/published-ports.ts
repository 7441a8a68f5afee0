import { isIP, isIPv4, isIPv6 } from 'node:net';
import type { GossipPort } from '../../proto/gen/swarm/gossip.ts';
import {
  PortConfig_PublishMode as Mode,
  type PortConfig,
  PortConfig_Protocol as Protocol,
} from '../../proto/gen/swarm/types.ts';
import { isDeviceName } from '../docker/networks/network-options.ts';
import { canonicalIpv6 } from '../net/dual-stack.ts';

/** Whether the port is published on every node, not only on those that run a task. */
export function isIngressPort({ publishMode }: Pick<PortConfig, 'publishMode'>): boolean {
  return publishMode === Mode.INGRESS || publishMode === Mode.INGRESS_ON;
}

/**
 * The addresses and interfaces (with all their addresses) on which a node publishes the port;
 * undefined for all addresses.
 */
export function bindTargetsOf({ publishMode, on }: PortConfig): readonly string[] | undefined {
  const bindsAllAddresses = publishMode === Mode.INGRESS || publishMode === Mode.HOST;
  return bindsAllAddresses ? undefined : (on?.names ?? []);
}

/** A copy of the port with other bind targets: see `bindTargetsOf`. */
export function publishedOn(port: PortConfig, targets: readonly string[] | undefined): PortConfig {
  const isIngress = isIngressPort(port);
  if (!targets) {
    return { ...port, publishMode: isIngress ? Mode.INGRESS : Mode.HOST, on: undefined };
  }
  const publishMode = isIngress ? Mode.INGRESS_ON : Mode.HOST_ON;
  return { ...port, publishMode, on: { names: targets.map(canonicalBindTarget) } };
}

/** The gossip representation of an ingress port. */
export function toGossipPort(port: PortConfig): GossipPort {
  const { name, protocol, targetPort, publishedPort } = port;
  const { preferLocal = false, proxyProtocol = 0 } = port;
  const on = [...(bindTargetsOf(port) ?? [])];
  const options = { snat: false, on, preferLocal, proxyProtocol };
  return { name, protocol, targetPort, publishedPort, ...options };
}

/** Canonicalizes an IPv6 address, so that bind targets can be compared. Other names are unchanged. */
export function canonicalBindTarget(name: string): string {
  return isIPv6(name) && !name.includes('%') ? canonicalIpv6(name) : name;
}

/**
 * IPv6 addresses that cannot be bind targets: unspecified, IPv4-mapped, link-local or zoned (never
 * forwarded), and multicast.
 */
const UNBINDABLE_IPV6 = /^::$|^::ffff:|^fe[89ab].:|^ff..:|%/;

/**
 * Whether this is an address that a node can own and forward from, or an interface name (which must
 * contain a letter).
 */
export function isBindTarget(name: string): boolean {
  if (isIPv4(name)) return name !== '0.0.0.0';
  if (isIPv6(name)) return name === canonicalBindTarget(name) && !UNBINDABLE_IPV6.test(name);
  return isDeviceName(name) && /[a-z]/i.test(name);
}

/**
 * Whether two ports with the same number could share an address. Only the nodes know which
 * addresses an interface has.
 */
export function mayConflict(one: PortConfig, other: PortConfig): boolean {
  const [some, others] = [bindTargetsOf(one), bindTargetsOf(other)];
  if (!some || !others) return true;
  return some.some((a) => others.some((b) => a === b || isAddress(a) !== isAddress(b)));
}

/** Whether a bind target is an address rather than an interface name. */
export function isAddress(target: string): boolean {
  return isIP(target) !== 0;
}

export function protocolName({ protocol }: Pick<PortConfig, 'protocol'>): string {
  return Protocol[protocol]?.toLowerCase() ?? 'unknown';
}

/** As in `8080/tcp`. */
export function portText(port: PortConfig): string {
  return `${port.publishedPort}/${protocolName(port)}`;
}

/** The warning for an ingress port, as `8080/tcp`, that something else has bound on `where`. */
export function portInUseWarning(port: string, where: string): string {
  return `Published port ${port} is already in use on ${where}: a host process that listens on it gets none of its traffic. Publish another port, or stop the process.`;
}
