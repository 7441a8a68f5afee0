import { type LinkOp, LOCAL_TABLE, type PolicyRule } from '../types.ts';
import { withoutBadSettings } from './bad-link-settings.ts';
import {
  ACT_TO_TABLE,
  AF_BRIDGE,
  AF_INET,
  AF_INET6,
  AF_UNSPEC,
  BRPORT,
  FRA,
  IFA,
  IFA_F_NODAD,
  IFA_F_NOPREFIXROUTE,
  IFF_UP,
  IFLA,
  INFO,
  NDA,
  NTF_PROXY,
  NTF_SELF,
  NUD_PERMANENT,
  RTA,
  RTAX_MTU,
  RTM,
  RTN_LOCAL,
  RTN_UNICAST,
  RTNH_F_ONLINK,
  RTPROT_STATIC,
  RTPROT_UNSPEC,
  SCOPE_HOST,
  SCOPE_LINK,
  SCOPE_UNIVERSE,
  TABLE_MAIN,
  TABLE_UNSPEC,
  VETH_PEER,
  VXLAN,
} from './constants.ts';
import {
  attribute,
  ipBytes,
  macBytes,
  type NetlinkRequest,
  NLM_F_CREATE,
  NLM_F_EXCL,
  NLM_F_REPLACE,
  nested,
  text,
  u8,
  u16be,
  u32,
} from './message.ts';

/** What the encoder must look up in the namespace that the request goes to. */
export interface Lookup {
  index(device: string): number;
  /** An open descriptor of another namespace, valid until the requests have been sent. */
  netns(name: string): number;
}

const CREATE = NLM_F_CREATE | NLM_F_EXCL;
const REPLACE = NLM_F_CREATE | NLM_F_REPLACE;

/** The requests for one operation; the next one's lookups see the results of those before. */
export function* requestsOf(op: LinkOp, lookup: Lookup): Generator<NetlinkRequest> {
  switch (op.op) {
    case 'add-bridge':
      yield link(RTM.NEWLINK, CREATE, 0, true, [
        attribute(IFLA.IFNAME, text(op.name)),
        ...(op.mac ? [attribute(IFLA.ADDRESS, macBytes(op.mac))] : []),
        nested(IFLA.LINKINFO, attribute(INFO.KIND, text('bridge'))),
      ]);
      return;
    case 'add-veth':
      yield* addVeth(op, lookup);
      return;
    case 'add-vxlan':
      yield addVxlan(op, lookup);
      return;
    case 'add-wireguard':
      yield link(RTM.NEWLINK, CREATE, 0, false, [
        attribute(IFLA.IFNAME, text(op.name)),
        attribute(IFLA.NET_NS_FD, u32(lookup.netns(op.netns))),
        nested(IFLA.LINKINFO, attribute(INFO.KIND, text('wireguard'))),
      ]);
      return;
    case 'set-link':
      yield* setLink(op, lookup);
      return;
    case 'add-address':
      // The kernel may give a device its link-local address in this very moment.
      yield address(RTM.NEWADDR, op.address.startsWith('fe80:') ? REPLACE : CREATE, op, lookup);
      return;
    case 'del-address':
      yield address(RTM.DELADDR, 0, op, lookup);
      return;
    case 'set-route':
      yield route(RTM.NEWROUTE, op.table === LOCAL_TABLE ? NLM_F_CREATE : REPLACE, op, lookup);
      return;
    case 'del-route':
      yield route(RTM.DELROUTE, 0, op, lookup);
      return;
    case 'set-neighbour':
      yield neighbour(RTM.NEWNEIGH, REPLACE, familyOf(op.ip), lookup.index(op.dev), 0, [
        attribute(NDA.DST, ipBytes(op.ip)),
        attribute(NDA.LLADDR, macBytes(op.mac)),
      ]);
      return;
    case 'del-neighbour':
      yield neighbour(RTM.DELNEIGH, 0, familyOf(op.ip), lookup.index(op.dev), 0, [
        attribute(NDA.DST, ipBytes(op.ip)),
      ]);
      return;
    case 'add-ndp-proxy':
      yield ndpProxy(RTM.NEWNEIGH, REPLACE, op, lookup);
      return;
    case 'del-ndp-proxy':
      yield ndpProxy(RTM.DELNEIGH, 0, op, lookup);
      return;
    case 'set-fdb':
      yield fdb(RTM.NEWNEIGH, REPLACE, op, lookup);
      return;
    case 'del-fdb':
      yield fdb(RTM.DELNEIGH, 0, op, lookup);
      return;
    case 'add-rule':
      yield rule(RTM.NEWRULE, CREATE, op);
      return;
    case 'del-rule':
      yield rule(RTM.DELRULE, 0, op);
      return;
  }
}

export function deleteLinkRequest(index: number): NetlinkRequest {
  return link(RTM.DELLINK, 0, index, undefined, []);
}

function* setLink(op: LinkOp & { op: 'set-link' }, lookup: Lookup): Generator<NetlinkRequest> {
  const index = lookup.index(op.name);
  const without = withoutBadSettings(op.badSettings ?? []);
  const attributes = [
    ...(op.mac ? [attribute(IFLA.ADDRESS, macBytes(op.mac))] : []),
    ...(op.mtu ? [attribute(IFLA.MTU, u32(op.mtu))] : []),
    ...(op.master ? [attribute(IFLA.MASTER, u32(lookup.index(op.master)))] : []),
    ...without.link,
  ];
  const header = ifinfo(AF_UNSPEC, index, op.up, without.flags);
  yield { type: RTM.NEWLINK, flags: 0, body: Buffer.concat([header, ...attributes]) };
  const port = [
    ...(op.isolated === undefined ? [] : [attribute(BRPORT.ISOLATED, u8(op.isolated ? 1 : 0))]),
    ...without.port,
    ...(op.receivesOnly ? receiveOnlyPort() : []),
  ];
  if (port.length > 0) yield setPort(index, port);
}

function* addVeth(op: LinkOp & { op: 'add-veth' }, lookup: Lookup): Generator<NetlinkRequest> {
  const peer = Buffer.concat([
    ifinfo(AF_UNSPEC, 0, undefined),
    attribute(IFLA.IFNAME, text(op.peer.name)),
    attribute(IFLA.ADDRESS, macBytes(op.peer.mac)),
    attribute(IFLA.MTU, u32(op.mtu)),
    attribute(IFLA.NET_NS_FD, u32(lookup.netns(op.peer.netns))),
  ]);
  yield link(RTM.NEWLINK, CREATE, 0, true, [
    attribute(IFLA.IFNAME, text(op.name)),
    attribute(IFLA.MTU, u32(op.mtu)),
    attribute(IFLA.MASTER, u32(lookup.index(op.master))),
    nested(
      IFLA.LINKINFO,
      attribute(INFO.KIND, text('veth')),
      nested(INFO.DATA, attribute(VETH_PEER, peer)),
    ),
  ]);
  if (op.isolated) yield setPort(lookup.index(op.name), [attribute(BRPORT.ISOLATED, u8(1))]);
}

/** The flush makes the bridge forget what it has learned on the port. */
function receiveOnlyPort(): Buffer[] {
  const off = [BRPORT.LEARNING, BRPORT.UNICAST_FLOOD].map((flag) => attribute(flag, u8(0)));
  return [...off, attribute(BRPORT.FLUSH, Buffer.alloc(0))];
}

/** What a device is as a port of its bridge. */
function setPort(index: number, attributes: Buffer[]): NetlinkRequest {
  const header = ifinfo(AF_BRIDGE, index, undefined);
  const body = Buffer.concat([header, nested(IFLA.PROTINFO, ...attributes)]);
  return { type: RTM.SETLINK, flags: 0, body };
}

/**
 * The ports that VXLAN sends from, up to the one before the last: each connection inside has one of them, by
 * which routers and network cards spread the load. The kernel would take from 28,000, and the host's connection
 * tracker remember each for half a minute: 4,000 new connections a second filled its table.
 */
const SOURCE_PORTS = { first: 49_152, end: 49_408 } as const;

/** It learns nothing: else whoever can send to the node would fill the table of who is where. */
function addVxlan(op: LinkOp & { op: 'add-vxlan' }, lookup: Lookup): NetlinkRequest {
  const on = [VXLAN.PROXY, VXLAN.L2MISS, VXLAN.L3MISS];
  return link(RTM.NEWLINK, CREATE, 0, false, [
    attribute(IFLA.IFNAME, text(op.name)),
    attribute(IFLA.MTU, u32(op.mtu)),
    attribute(IFLA.NET_NS_FD, u32(lookup.netns(op.netns))),
    nested(
      IFLA.LINKINFO,
      attribute(INFO.KIND, text('vxlan')),
      nested(
        INFO.DATA,
        attribute(VXLAN.ID, u32(op.vni)),
        attribute(VXLAN.PORT, u16be(op.port)),
        attribute(
          VXLAN.PORT_RANGE,
          Buffer.concat([u16be(SOURCE_PORTS.first), u16be(SOURCE_PORTS.end)]),
        ),
        attribute(VXLAN.LEARNING, u8(0)),
        // No address at all, but of a family.
        ...(op.isIpv6 ? [attribute(VXLAN.GROUP6, ipBytes('::'))] : []),
        ...on.map((flag) => attribute(flag, u8(1))),
      ),
    ),
  ]);
}

function link(
  type: number,
  flags: number,
  index: number,
  up: boolean | undefined,
  attributes: Buffer[],
): NetlinkRequest {
  return { type, flags, body: Buffer.concat([ifinfo(AF_UNSPEC, index, up), ...attributes]) };
}

/** struct ifinfomsg; `up` undefined leaves the state as it is. The flags in `cleared` are off then. */
function ifinfo(family: number, index: number, up: boolean | undefined, cleared = 0): Buffer {
  const result = Buffer.alloc(16);
  result.writeUInt8(family, 0);
  result.writeInt32LE(index, 4);
  result.writeUInt32LE(up ? IFF_UP : 0, 8);
  result.writeUInt32LE((up === undefined ? 0 : IFF_UP) | cleared, 12);
  return result;
}

function address(
  type: number,
  flags: number,
  op: { dev: string; address: string },
  lookup: Lookup,
): NetlinkRequest {
  const [ip = '', prefix = '32'] = op.address.split('/');
  const header = Buffer.alloc(8);
  const family = familyOf(ip);
  header.writeUInt8(family, 0);
  header.writeUInt8(Number(prefix), 1);
  header.writeUInt8(family === AF_INET6 ? IFA_F_NODAD : 0, 2);
  header.writeUInt32LE(lookup.index(op.dev), 4);
  const attributes = [attribute(IFA.LOCAL, ipBytes(ip)), attribute(IFA.ADDRESS, ipBytes(ip))];
  // The prefix route of a single address is never used, and makes its deletion scan all addresses and routes.
  if (prefix === '128')
    attributes.push(attribute(IFA.FLAGS, u32(IFA_F_NODAD | IFA_F_NOPREFIXROUTE)));
  return { type, flags, body: Buffer.concat([header, ...attributes]) };
}

function route(
  type: number,
  flags: number,
  op: { to: string; via?: string; dev?: string; table?: number; mtu?: number; onlink?: boolean },
  lookup: Lookup,
): NetlinkRequest {
  const [ip = '', prefix = '32'] = op.to.split('/');
  const table = op.table ?? TABLE_MAIN;
  const isLocal = table === LOCAL_TABLE;
  const scope = op.via ? SCOPE_UNIVERSE : SCOPE_LINK;
  const header = Buffer.from([
    familyOf(ip),
    Number(prefix),
    0,
    0,
    table < 256 ? table : TABLE_UNSPEC,
    // The kernel's own route to a subnet is deleted like any other.
    type === RTM.DELROUTE ? RTPROT_UNSPEC : RTPROT_STATIC,
    isLocal ? SCOPE_HOST : scope,
    isLocal ? RTN_LOCAL : RTN_UNICAST,
    op.onlink ? RTNH_F_ONLINK : 0,
    0,
    0,
    0,
  ]);
  const attributes = [
    attribute(RTA.TABLE, u32(table)),
    ...(Number(prefix) > 0 ? [attribute(RTA.DST, ipBytes(ip))] : []),
    ...(op.via ? [attribute(RTA.GATEWAY, ipBytes(op.via))] : []),
    ...(op.dev ? [attribute(RTA.OIF, u32(lookup.index(op.dev)))] : []),
    ...(op.mtu ? [nested(RTA.METRICS, attribute(RTAX_MTU, u32(op.mtu)))] : []),
  ];
  return { type, flags, body: Buffer.concat([header, ...attributes]) };
}

function familyOf(ip: string): number {
  return ip.includes(':') ? AF_INET6 : AF_INET;
}

function ndpProxy(
  type: number,
  flags: number,
  op: { dev: string; ip: string },
  lookup: Lookup,
): NetlinkRequest {
  return neighbour(type, flags, AF_INET6, lookup.index(op.dev), NTF_PROXY, [
    attribute(NDA.DST, ipBytes(op.ip)),
  ]);
}

function fdb(
  type: number,
  flags: number,
  op: { dev: string; mac: string; vtep: string },
  lookup: Lookup,
): NetlinkRequest {
  return neighbour(type, flags, AF_BRIDGE, lookup.index(op.dev), NTF_SELF, [
    attribute(NDA.DST, ipBytes(op.vtep)),
    attribute(NDA.LLADDR, macBytes(op.mac)),
  ]);
}

function neighbour(
  type: number,
  flags: number,
  family: number,
  index: number,
  neighbourFlags: number,
  attributes: Buffer[],
): NetlinkRequest {
  const header = Buffer.alloc(12);
  header.writeUInt8(family, 0);
  header.writeInt32LE(index, 4);
  header.writeUInt16LE(NUD_PERMANENT, 8);
  header.writeUInt8(neighbourFlags, 10);
  return { type, flags, body: Buffer.concat([header, ...attributes]) };
}

function rule(type: number, flags: number, op: PolicyRule & { isIpv6?: boolean }): NetlinkRequest {
  const family = op.isIpv6 ? AF_INET6 : AF_INET;
  const header = Buffer.from([family, 0, 0, 0, TABLE_UNSPEC, 0, 0, ACT_TO_TABLE, 0, 0, 0, 0]);
  const attributes = [
    attribute(FRA.PRIORITY, u32(op.priority)),
    attribute(FRA.FWMARK, u32(op.mark)),
    attribute(FRA.FWMASK, u32(op.mask ?? 0xffffffff)),
    ...(op.iif ? [attribute(FRA.IIFNAME, text(op.iif))] : []),
    attribute(FRA.TABLE, u32(op.table)),
  ];
  return { type, flags, body: Buffer.concat([header, ...attributes]) };
}
