import type { Link, LinkAddress, PolicyRule, Route } from '../types.ts';
import { badSettingsOf } from './bad-link-settings.ts';
import {
  AF_BRIDGE,
  AF_INET,
  AF_INET6,
  BRPORT,
  FRA,
  IF_OPER_UP,
  IFA,
  IFF_UP,
  IFLA,
  INFO,
  NDA,
  NTF_PROXY,
  NUD_PERMANENT,
  RTA,
  RTM,
  RTN_LOCAL,
  RTN_UNICAST,
  RTPROT_KERNEL,
  VXLAN,
} from './constants.ts';
import {
  attribute,
  decodeAttributes,
  decodeText,
  ipText,
  isLinkScoped,
  macText,
  type NetlinkRequest,
  NLM_F_DUMP,
  u32,
} from './message.ts';

const IFLA_EXT_MASK = 29;
const RTEXT_FILTER_SKIP_STATS = 8;
const EMPTY = Buffer.alloc(0);

/** Asks for everything of one kind; the replies go through the decoders below. */
export const dumps = {
  links: linkDump(),
  addresses: dump(RTM.GETADDR, AF_INET, 8),
  ipv6Addresses: dump(RTM.GETADDR, AF_INET6, 8),
  routes: dump(RTM.GETROUTE, AF_INET, 12),
  ipv6Routes: dump(RTM.GETROUTE, AF_INET6, 12),
  rules: dump(RTM.GETRULE, AF_INET, 12),
  ipv6Rules: dump(RTM.GETRULE, AF_INET6, 12),
  neighbours: dump(RTM.GETNEIGH, AF_INET, 12),
  ipv6Neighbours: dump(RTM.GETNEIGH, AF_INET6, 12),
  ndpProxies: proxyDump(),
  fdb: dump(RTM.GETNEIGH, AF_BRIDGE, 12),
} as const;

export function decodeLink(body: Buffer): Link {
  const attributes = decodeAttributes(body.subarray(16));
  const info = decodeAttributes(attributes.get(IFLA.LINKINFO) ?? EMPTY);
  const kind = decodeText(info.get(INFO.KIND));
  const data = decodeAttributes(info.get(INFO.DATA) ?? EMPTY);
  const port = decodeAttributes(info.get(INFO.SLAVE_DATA) ?? EMPTY);
  const mac = attributes.get(IFLA.ADDRESS);
  const flags = body.readUInt32LE(8);
  const bridge = kind === 'bridge' ? data : undefined;
  return {
    index: body.readInt32LE(4),
    name: decodeText(attributes.get(IFLA.IFNAME)),
    kind,
    mac: mac ? macText(mac) : '',
    mtu: attributes.get(IFLA.MTU)?.readUInt32LE() ?? 0,
    up: (flags & IFF_UP) !== 0,
    operUp: attributes.get(IFLA.OPERSTATE)?.readUInt8() === IF_OPER_UP,
    master: attributes.get(IFLA.MASTER)?.readUInt32LE() ?? 0,
    peer: kind === 'veth' ? attributes.get(IFLA.LINK)?.readUInt32LE() : undefined,
    isolated: port.get(BRPORT.ISOLATED)?.readUInt8() === 1,
    badSettings: badSettingsOf({ flags, type: body.readUInt16LE(2) }, { bridge, port }),
    vni: kind === 'vxlan' ? data.get(VXLAN.ID)?.readUInt32LE() : undefined,
  };
}

export function decodeAddress(body: Buffer, nameOf: (index: number) => string): LinkAddress {
  const attributes = decodeAttributes(body.subarray(8));
  const ip = attributes.get(IFA.LOCAL) ?? attributes.get(IFA.ADDRESS);
  return {
    dev: nameOf(body.readUInt32LE(4)),
    address: `${ip ? ipText(ip) : '0.0.0.0'}/${body.readUInt8(1)}`,
  };
}

/**
 * Undefined for what is neither a unicast route nor one to this machine, and for those by IPv4 to its own
 * addresses, which the kernel makes with them. Also for link-local and multicast routes: each veth has some.
 */
export function decodeRoute(body: Buffer, nameOf: (index: number) => string): Route | undefined {
  const isIpv6 = body.readUInt8(0) === AF_INET6;
  const protocol = body.readUInt8(5);
  const type = body.readUInt8(7);
  if (type !== RTN_UNICAST && type !== RTN_LOCAL) return undefined;
  if (type === RTN_LOCAL && protocol === RTPROT_KERNEL && !isIpv6) return undefined;
  const attributes = decodeAttributes(body.subarray(12));
  const to = attributes.get(RTA.DST);
  if (isLinkScoped(to)) return undefined;
  const via = attributes.get(RTA.GATEWAY);
  const device = attributes.get(RTA.OIF);
  return {
    to: `${to ? ipText(to) : isIpv6 ? '::' : '0.0.0.0'}/${body.readUInt8(1)}`,
    via: via && ipText(via),
    dev: device ? nameOf(device.readUInt32LE()) : '',
    table: attributes.get(RTA.TABLE)?.readUInt32LE() ?? body.readUInt8(4),
  };
}

/** Undefined for rules that ignore the mark. */
export function decodeRule(body: Buffer): PolicyRule | undefined {
  const attributes = decodeAttributes(body.subarray(12));
  if (!attributes.has(FRA.FWMASK)) return undefined;
  const iif = decodeText(attributes.get(FRA.IIFNAME));
  return {
    mark: attributes.get(FRA.FWMARK)?.readUInt32LE() ?? 0,
    ...(iif && { iif }),
    table: attributes.get(FRA.TABLE)?.readUInt32LE() ?? body.readUInt8(4),
    priority: attributes.get(FRA.PRIORITY)?.readUInt32LE() ?? 0,
  };
}

/** A permanent neighbour or FDB entry of a device; `ip` is the neighbour or the VTEP. */
export function decodePeer(body: Buffer, index: number): { ip: string; mac: string } | undefined {
  const isPermanent = (body.readUInt16LE(8) & NUD_PERMANENT) !== 0;
  if (!isPermanent || body.readInt32LE(4) !== index) return undefined;
  const attributes = decodeAttributes(body.subarray(12));
  const [ip, mac] = [attributes.get(NDA.DST), attributes.get(NDA.LLADDR)];
  return ip && mac && { ip: ipText(ip), mac: macText(mac) };
}

/** Without statistics, which the kernel would add up over all CPUs. */
function linkDump(): NetlinkRequest {
  const request = dump(RTM.GETLINK, 0, 16);
  const mask = attribute(IFLA_EXT_MASK, u32(RTEXT_FILTER_SKIP_STATS));
  return { ...request, body: Buffer.concat([request.body, mask]) };
}

function proxyDump(): NetlinkRequest {
  const request = dump(RTM.GETNEIGH, AF_INET6, 12);
  request.body.writeUInt8(NTF_PROXY, 10);
  return request;
}

function dump(type: number, family: number, headerSize: number): NetlinkRequest {
  const body = Buffer.alloc(headerSize);
  body.writeUInt8(family, 0);
  return { type, flags: NLM_F_DUMP, body };
}

export function decodeNdpProxy(
  body: Buffer,
  nameOf: (index: number) => string,
): { dev: string; ip: string } | undefined {
  const ip = decodeAttributes(body.subarray(12)).get(NDA.DST);
  return ip && { dev: nameOf(body.readInt32LE(4)), ip: ipText(ip) };
}
