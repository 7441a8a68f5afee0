import { readFileSync } from 'node:fs';
import { networkInterfaces } from 'node:os';
import { canonicalIpv6 } from '../../common/net/dual-stack.ts';
import { type InterfaceAddress, isLinkLocal } from './addresses.ts';

/** Bridges, tunnels and container links of ours and of Docker: not addresses of the machine. */
const VIRTUAL_INTERFACE = /^(swarm|docker|br-|veth|vx-|lb-|virbr|cni)/;
/** Of linux/if_addr.h: for privacy, and no longer to be used for anything new. */
const TEMPORARY = 0x01 | 0x20;

/** The addresses of the network namespace this process is in. */
export function listInterfaces(): InterfaceAddress[] {
  const temporary = temporaryAddresses(ipv6Table());
  return Object.entries(networkInterfaces()).flatMap(([ifname, entries]) =>
    (entries ?? []).map((entry) => {
      const isIpv6 = entry.family === 'IPv6';
      const address = isIpv6 ? canonicalIpv6(entry.address) : entry.address;
      return {
        ...{ ifname, address, family: isIpv6 ? (6 as const) : (4 as const) },
        usable: !entry.internal && !VIRTUAL_INTERFACE.test(ifname) && !isLinkLocal(address),
        isTemporary: temporary.has(address),
      };
    }),
  );
}

/** From the rows of /proc/net/if_inet6: `address index prefix scope flags name`, in hexadecimal. */
export function temporaryAddresses(table: string): ReadonlySet<string> {
  const rows = table.split('\n').map((line) => line.trim().split(/\s+/));
  return new Set(
    rows
      .filter(([, , , , flags = '0']) => Number.parseInt(flags, 16) & TEMPORARY)
      .map(([digits = '']) => canonicalIpv6((digits.match(/.{4}/g) ?? []).join(':'))),
  );
}

/** A kernel without IPv6 has none. */
function ipv6Table(): string {
  try {
    return readFileSync('/proc/net/if_inet6', 'utf8');
  } catch {
    return '';
  }
}
