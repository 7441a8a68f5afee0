// Direct traffic is what reaches a task from outside its namespace, except from the entry proxies.

import { isLoopback } from '../../../common/net/loopback.ts';
import { ipOf } from '../../base/ipv4.ts';
import type { OpenConnection } from '../../kernel/conntrack/arguments.ts';
import { ipBytes } from '../../kernel/netlink/message.ts';
import { device, type Family, port, rule } from '../../kernel/nftables/rule-text.ts';
import type { NftChain } from '../../kernel/nftables/ruleset.ts';
import type { Sandbox } from '../sandbox.ts';
import { interfacesOf } from './replies.ts';

export const DIRECT_TRAFFIC_CHAIN = 'direct_traffic';

export function familiesOf(sandbox: Sandbox): Family[] {
  return (['ip', 'ip6'] as const).filter((family) => interfacesOf(sandbox, family).length > 0);
}

/** It follows the filters, so dropped packets do not count. */
export function directTrafficChains(sandbox: Sandbox, family: Family): Record<string, NftChain> {
  if (!sandbox.countsDirectTraffic || !familiesOf(sandbox).includes(family)) return {};
  const fromProxy = (dialPort: number) =>
    rule`iifname ${device(sandbox.ingress?.ifname ?? '')} meta l4proto tcp ct original proto-dst ${port(dialPort)} accept`;
  return {
    [DIRECT_TRAFFIC_CHAIN]: {
      hook: rule`type filter hook input priority 10; policy accept;`,
      rules: [
        rule`iifname ${device('lo')} accept`,
        ...dialPortsOf(sandbox).map(fromProxy),
        rule`meta pkttype host meta l4proto { tcp, udp, sctp } ct direction original counter`,
      ],
    },
  };
}

/** Whether that chain would count the packets of any of these connections. */
export function includesDirect(sandbox: Sandbox, connections: readonly OpenConnection[]): boolean {
  // An IPv6 address has several spellings.
  const keyOf = (ip: string) => (ip.includes(':') ? ipBytes(ip).toString('hex') : ip);
  const interfaces = familiesOf(sandbox).flatMap((family) => interfacesOf(sandbox, family));
  const own = new Set(interfaces.map(({ cidr }) => keyOf(ipOf(cidr))));
  const [ingressIp, dialPorts] = [ipOf(sandbox.ingress?.address ?? ''), dialPortsOf(sandbox)];
  return connections.some(({ source, destination, port }) => {
    if (destination === ingressIp && dialPorts.includes(port)) return false;
    return own.has(keyOf(destination)) && !own.has(keyOf(source)) && !isLoopback(source);
  });
}

/** No published port has one of these numbers. */
function dialPortsOf({ ingress }: Sandbox): number[] {
  return ingress?.config.service?.routedPorts?.map(({ dialPort }) => dialPort) ?? [];
}
