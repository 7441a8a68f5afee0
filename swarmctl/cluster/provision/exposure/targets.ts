import { isPublicAddress } from '../../../../common/net/public-address.ts';
import type { Facts } from '../facts/facts.ts';
import { isUplinkAddress } from '../network/addresses.ts';
import { ALL_ADDRESSES, ALL_IPV4_ADDRESSES, type OpenPort } from './open-ports.ts';

export type Outcome = 'open' | 'refused' | 'no answer' | 'not tested';

/** An address at which the client finds a node. */
export interface Target {
  readonly ip: string;
  /** The node's own address, which differs behind NAT. */
  readonly local: string;
}

export const familyOf = (ip: string) => (ip.includes(':') ? 'IPv6' : 'IPv4');

/**
 * The node's public addresses, and the one at which SSH reached it. Any other private address may
 * belong to an unrelated host in the client's network. `resolved` are the addresses that ssh uses.
 */
export function targetsOf({ addresses, sshAddress }: Facts, resolved: readonly string[]): Target[] {
  const own = addresses.filter(isUplinkAddress).map(({ ip }) => ip);
  const targets = own
    .filter((ip) => isPublicAddress(ip) || (ip === sshAddress && resolved.includes(ip)))
    .map((ip) => ({ ip, local: ip }));
  // A name with several addresses may stand for several machines.
  const [outer, other] = resolved.filter((ip) => familyOf(ip) === familyOf(sshAddress));
  const isTranslated = outer && !other && isPublicAddress(outer) && !own.includes(outer);
  return isTranslated ? [...targets, { ip: outer, local: sshAddress }] : targets;
}

/** One address per family on which the port is open; a private one only if there is no public one. */
export function targetsFor({ ips }: OpenPort, targets: readonly Target[]): string[] {
  const isOpenOn = ({ local }: Target) =>
    ips.includes(local) ||
    ips.includes(ALL_ADDRESSES) ||
    (ips.includes(ALL_IPV4_ADDRESSES) && familyOf(local) === 'IPv4');
  const matching = targets.filter(isOpenOn).map(({ ip }) => ip);
  const best = matching.some(isPublicAddress) ? matching.filter(isPublicAddress) : matching;
  return ['IPv4', 'IPv6'].flatMap((family) => best.find((ip) => familyOf(ip) === family) ?? []);
}
