import { isIP, isIPv4, isIPv6 } from 'node:net';
import type { GossipPort } from '../../proto/gen/swarm/gossip.ts';
import { PortConfig_PublishMode as Mode, type PortConfig } from '../../proto/gen/swarm/types.ts';
import { isDeviceName } from '../docker/network-options.ts';
import { canonicalIpv6 } from './dual-stack.ts';

/** Published by every node, and not only by those with a task. */
export function isIngressPort({ publishMode }: Pick<PortConfig, 'publishMode'>): boolean {
  return publishMode === Mode.INGRESS || publishMode === Mode.INGRESS_ON;
}

/**
 * The addresses, and interfaces with all of theirs, that a node publishes the port on; undefined when
 * on every address.
 */
export function bindTargetsOf({ publishMode, on }: PortConfig): readonly string[] | undefined {
  const isEverywhere = publishMode === Mode.INGRESS || publishMode === Mode.HOST;
  return isEverywhere ? undefined : (on?.names ?? []);
}

/** The port on other places: see `bindTargetsOf`. */
export function publishedOn(port: PortConfig, places: readonly string[] | undefined): PortConfig {
  const isIngress = isIngressPort(port);
  if (!places) {
    return { ...port, publishMode: isIngress ? Mode.INGRESS : Mode.HOST, on: undefined };
  }
  const publishMode = isIngress ? Mode.INGRESS_ON : Mode.HOST_ON;
  return { ...port, publishMode, on: { names: places.map(canonicalBindTarget) } };
}

/** As the nodes tell each other of an ingress port. */
export function toGossipPort(port: PortConfig): GossipPort {
  const { name, protocol, targetPort, publishedPort } = port;
  const { preferLocal = false, proxyProtocol = 0 } = port;
  const on = [...(bindTargetsOf(port) ?? [])];
  const wishes = { snat: false, on, preferLocal, proxyProtocol };
  return { name, protocol, targetPort, publishedPort, ...wishes };
}

/** An address has one text, so that places can be compared. What is no address stays as it is. */
export function canonicalBindTarget(name: string): string {
  return isIPv6(name) && !name.includes('%') ? canonicalIpv6(name) : name;
}

/** Of IPv6: nobody's, IPv4 in disguise, those of one link, from which nothing is forwarded, and groups. */
const NO_PLACE = /^::$|^::ffff:|^fe[89ab].:|^ff..:|%/;

/** An address that a node may have and lead on from, or the name of an interface: one with a letter. */
export function isBindTarget(name: string): boolean {
  if (isIPv4(name)) return name !== '0.0.0.0';
  if (isIPv6(name)) return name === canonicalBindTarget(name) && !NO_PLACE.test(name);
  return isDeviceName(name) && /[a-z]/i.test(name);
}

/** Whether ports with one number may meet on an address: which interface has it, only the nodes know. */
export function mayConflict(one: PortConfig, other: PortConfig): boolean {
  const [some, others] = [bindTargetsOf(one), bindTargetsOf(other)];
  if (!some || !others) return true;
  return some.some((a) => others.some((b) => a === b || isAddress(a) !== isAddress(b)));
}

/** And not an interface. */
export function isAddress(place: string): boolean {
  return isIP(place) !== 0;
}
