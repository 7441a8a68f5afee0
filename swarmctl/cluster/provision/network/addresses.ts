import { PROVISION_LIMITS } from '../../../../common/limits/provision.ts';
import { contains, formatIp, parseCidr, parseIp } from '../../../../common/net/cidr.ts';
import { isPublicAddress } from '../../../../common/net/public-address.ts';
import type { Address, Facts } from '../facts/facts.ts';
import type { Endpoint, ProbeResult } from '../facts/probes.ts';

const CONTAINER_DEVICE = /^(swarm|docker|br-|veth|vx-|lb-|virbr|cni|podman|lx[cd]br|flannel)/;
/** Mesh VPNs use this range. */
const SHARED_RANGE = '100.64.0.0/10';
/** The address of every guest behind the NAT of QEMU or VirtualBox. */
const USER_MODE_NAT = '10.0.2.15';

/** In order of preference: private IPv4, the shared range, private IPv6, public IPv4, public IPv6. */
function classOf(ip: string): number {
  const isIpv6 = ip.includes(':');
  if (isPublicAddress(ip)) return isIpv6 ? 4 : 3;
  return isIpv6 ? 2 : Number(isIn(SHARED_RANGE, ip));
}

function isIn(cidr: string, ip: string): boolean {
  const [subnet, address] = [parseCidr(cidr), parseIp(ip)];
  return Boolean(subnet && address && contains(subnet, address));
}

/** `ip` with its interface; without one if it is behind NAT. */
export function addressOf(addresses: readonly Address[], ip: string): Address {
  const translated = { ip, prefix: ip.includes(':') ? 128 : 32, device: '', mtu: 1280 };
  return addresses.find((each) => each.ip === ip) ?? translated;
}

/** The addresses that match an IP address, a subnet or an interface name. */
export function selectAddresses({ addresses }: Facts, selector: string): Address[] {
  const parsed = parseIp(selector);
  if (parsed) return [addressOf(addresses, formatIp(parsed))];
  return addresses.filter(({ ip, device }) => device === selector || isIn(selector, ip));
}

/** Whether other machines may know the machine by this address. */
export function isUplinkAddress({ ip, device }: Address): boolean {
  return !CONTAINER_DEVICE.test(device) && device !== 'lo' && !isIn('169.254.0.0/16', ip);
}

/** What a new node could advertise, best first. An address that two machines have reaches neither. */
export function candidatesOf(facts: Facts, all: readonly Facts[], selector?: string): Address[] {
  const others = all.filter(({ instance }) => instance !== facts.instance);
  const taken = new Set(others.flatMap(({ addresses }) => addresses.map(({ ip }) => ip)));
  const usable = selector
    ? selectAddresses(facts, selector)
    : facts.addresses.filter(isUplinkAddress);
  const penalty = ({ ip, device }: Address) => {
    if (ip === USER_MODE_NAT) return 3;
    // Some clouds put a private anchor address on the public interface.
    const isPublicDevice = usable.some(
      (each) => each.device === device && isPublicAddress(each.ip),
    );
    return ip === facts.sshAddress ? 0 : 1 + Number(isPublicDevice);
  };
  return usable
    .filter(({ ip }) => !taken.has(ip))
    .sort((a, b) => classOf(a.ip) - classOf(b.ip) || penalty(a) - penalty(b))
    .slice(0, PROVISION_LIMITS.addresses.max);
}

/**
 * Narrows each endpoint to one address, on the most private network that connects the most pairs.
 * Any probe that arrives connects a pair, so a blocked port is reported instead of moving the
 * cluster to public addresses. Undefined if the machines share no address family.
 */
export function chooseAddresses(
  endpoints: readonly Endpoint[],
  results: readonly ProbeResult[],
): Endpoint[] | undefined {
  const senders = new Map<string, Set<string>>();
  for (const { from, ip, failure } of results) {
    if (!failure) senders.set(ip, (senders.get(ip) ?? new Set<string>()).add(from));
  }
  const reach = ({ ip }: Address) => senders.get(ip)?.size ?? 0;
  const score = (choice: readonly Endpoint[]) =>
    choice.flatMap(({ candidates }) => candidates).reduce((sum, each) => sum + reach(each), 0);
  const narrow = (endpoint: Endpoint, includes: Network) => {
    const matching = endpoint.candidates.filter(({ ip }) => includes(ip));
    return { ...endpoint, candidates: matching.sort((a, b) => reach(b) - reach(a)).slice(0, 1) };
  };
  return networksOf(endpoints[0]?.candidates ?? [])
    .map((network) => endpoints.map((endpoint) => narrow(endpoint, network)))
    .filter((choice) => choice.every(({ candidates }) => candidates.length > 0))
    .sort((a, b) => score(b) - score(a))[0];
}

type Network = (ip: string) => boolean;

/** Best first: within each class the shared subnets and then the whole class; last, any mix of one family. */
function networksOf(candidates: readonly Address[]): Network[] {
  const classes = [...new Set(candidates.map(({ ip }) => classOf(ip)))];
  const uniform = classes.flatMap((rank): Network[] => [
    ...candidates
      .filter(({ ip }) => classOf(ip) === rank)
      .map((own) => (ip: string) => isIn(`${own.ip}/${own.prefix}`, ip)),
    (ip) => classOf(ip) === rank,
  ]);
  return [...uniform, (ip) => !ip.includes(':'), (ip) => ip.includes(':')];
}
