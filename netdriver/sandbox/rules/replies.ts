import { addressesOf } from '../../base/dual-stack.ts';
import { HOST_SIDE, hostSideIpv6Of } from '../../base/host-side.ts';
import { formatIp, ipOf, localAddressesOf, parseCidr } from '../../base/ipv4.ts';
import { device, FAMILIES, type Family, rule } from '../../kernel/nftables/rule-text.ts';
import type { NftChain } from '../../kernel/nftables/ruleset.ts';
import { RETURN_MARK } from '../../kernel/return-routes.ts';
import type { Sandbox } from '../sandbox.ts';
import { datagramRules, type SourceRoute } from './datagrams.ts';
import { deliveryChain, portSet, primaryBeside } from './primary-address.ts';

type Chains = Record<string, NftChain>;

/** A container's interface, in one family. */
interface Interface {
  readonly ifname: string;
  readonly cidr: string;
  readonly routes: readonly SourceRoute[];
}

export function interfacesOf({ endpoints, egress }: Sandbox, family: Family): Interface[] {
  const all = [
    ...[...endpoints.values()].map((one) => ({ ...one, subnets: one.config.network.subnets })),
    ...(egress && !egress.networkId ? [egress] : []),
  ];
  const isIpv6 = family === 'ip6';
  return all.flatMap(({ ifname, address, ipv6Address, subnets }) => {
    const addresses = ifname ? addressesOf({ subnets }, address, ipv6Address) : [];
    const cidr = addresses.find((one) => one.includes(':') === isIpv6);
    if (!cidr) return [];
    const own = subnets.flatMap(({ subnet, ipv6 }) => (isIpv6 ? (ipv6?.subnet ?? []) : subnet));
    return [{ ifname, cidr, routes: own.map((subnet) => ({ subnet, source: ipOf(cidr) })) }];
  });
}

/** Lets a container reply to any client of its published ports, and an internal one do nothing else. */
export function replyChains(sandbox: Sandbox, family: Family): Chains {
  const { egress, ingress } = sandbox;
  const all = interfacesOf(sandbox, family);
  const named = (one?: { ifname: string }) => all.find(({ ifname }) => ifname === one?.ifname);
  const uplink = named(family === 'ip6' ? (egress?.ipv6 ?? egress) : egress);
  const hostEntry = sandbox.needsReturnRoutes ? uplink : undefined;
  const entries = [named(ingress) ?? [], hostEntry ?? []].flat();
  return {
    ...(entries.length > 0 ? aliasChains(entries, all, family) : {}),
    ...(hostEntry ? hostPortChains(sandbox, hostEntry, all, family) : {}),
    ...(uplink && sandbox.isInternal ? { replies_only: repliesOnlyChain(uplink, family) } : {}),
  };
}

/**
 * The kernel drops packets from its own addresses, and would deliver the replies locally. A client with such
 * an address gets a reserved one instead. The rewrite is stateless, because SNAT is undone before routing.
 */
function aliasChains(
  entries: readonly Interface[],
  all: readonly Interface[],
  family: Family,
): Chains {
  const { address, ip } = FAMILIES[family];
  const pairs = all
    .flatMap(({ cidr }) => localAddressesOf(cidr))
    .map((own, index) => {
      const alias = formatIp(parseCidr(HOST_SIDE).ip + index + 1);
      return { own: address(own), alias: address(family === 'ip' ? alias : hostSideIpv6Of(alias)) };
    });
  return {
    client_alias: {
      hook: rule`type filter hook prerouting priority raw; policy accept;`,
      // The container's own broadcasts and multicasts loop back through these interfaces.
      rules: entries.flatMap(({ ifname, cidr }) =>
        pairs.map(
          ({ own, alias }) =>
            rule`${ip} saddr ${own} iifname ${device(ifname)} ${ip} daddr ${address(ipOf(cidr))} ${ip} saddr set ${alias}`,
        ),
      ),
    },
    client_unalias: {
      hook: rule`type filter hook postrouting priority srcnat + 10; policy accept;`,
      rules: pairs.map(({ own, alias }) => rule`${ip} daddr ${alias} ${ip} daddr set ${own}`),
    },
  };
}

/** Returns replies through the host, when a client's address lies in one of the container's subnets. */
function hostPortChains(
  sandbox: Sandbox,
  entry: Interface,
  all: readonly Interface[],
  family: Family,
): Chains {
  const { egress } = sandbox;
  const { ip, subnet } = FAMILIES[family];
  const { ifname } = entry;
  // A bridge network has real neighbours, and the host masquerades clients in its subnet.
  const routes = all
    .filter((one) => one !== entry || !egress?.networkId)
    .flatMap((one) => one.routes);
  const marking: Chains = {
    host_origin: {
      hook: rule`type filter hook prerouting priority mangle; policy accept;`,
      rules: routes.map(
        (route) =>
          rule`ct state new iifname ${device(ifname)} ${ip} saddr ${subnet(route.subnet)} ct mark set ${RETURN_MARK}`,
      ),
    },
    host_return: {
      hook: rule`type route hook output priority mangle; policy accept;`,
      rules: [rule`ct direction reply ct mark ${RETURN_MARK} meta mark set ct mark`],
    },
  };
  return { ...marking, ...hostDeliveryChains(sandbox, entry, routes, family) };
}

/** Leads the clients of host ports to the address on which the server listens and replies. */
function hostDeliveryChains(
  sandbox: Sandbox,
  { ifname, cidr }: Interface,
  routes: readonly SourceRoute[],
  family: Family,
): Chains {
  const { address, ip: header } = FAMILIES[family];
  const { egress, ports } = sandbox;
  const ip = ipOf(cidr);
  // A bridge network has neighbours, which must not reach a server that binds another network.
  const primary = egress?.networkId ? undefined : primaryBeside(sandbox, ip);
  const targetsOf = (wanted: string) =>
    ports.filter(({ protocol }) => protocol === wanted).map(({ containerPort }) => containerPort);
  const [tcpTargets, udpTargets] = [targetsOf('tcp'), targetsOf('udp')];
  const anyPort = { match: rule`meta l4proto { udp, sctp }`, target: rule`` };
  const input = { name: 'host', ifname, ip, routes, ports: [anyPort], primary, udpTargets };
  const { redirect, chains }: ReturnType<typeof datagramRules> =
    tcpTargets.length < ports.length ? datagramRules(input, family) : { redirect: [], chains: {} };
  if (primary && tcpTargets.length > 0) {
    chains.host_deliver = deliveryChain(ip, primary, family);
    redirect.push(
      rule`iifname ${device(ifname)} ${header} daddr ${address(ip)} tcp dport ${portSet(tcpTargets)} goto host_deliver`,
    );
  }
  const hook = rule`type nat hook prerouting priority dstnat; policy accept;`;
  return redirect.length > 0 ? { ...chains, host_redirect: { hook, rules: redirect } } : chains;
}

function repliesOnlyChain({ ifname }: Interface, family: Family): NftChain {
  const neighbourDiscovery = rule`icmpv6 type { nd-neighbor-solicit, nd-neighbor-advert, mld2-listener-report } accept`;
  return {
    hook: rule`type filter hook output priority filter - 1; policy accept;`,
    rules: [
      rule`oifname != ${device(ifname)} accept`,
      rule`ct direction reply accept`,
      ...(family === 'ip6' ? [neighbourDiscovery] : []),
      rule`ct state invalid drop`,
      rule`meta l4proto tcp reject with tcp reset`,
      rule`reject`,
    ],
  };
}
