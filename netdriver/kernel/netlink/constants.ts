/** Numbers of the kernel's user interface: linux/rtnetlink.h, if_link.h, neighbour.h, fib_rules.h. */
export const AF_UNSPEC = 0;
export const AF_INET = 2;
export const AF_BRIDGE = 7;
export const AF_INET6 = 10;

export const RTM = {
  NEWLINK: 16,
  DELLINK: 17,
  GETLINK: 18,
  SETLINK: 19,
  NEWADDR: 20,
  DELADDR: 21,
  GETADDR: 22,
  NEWROUTE: 24,
  DELROUTE: 25,
  GETROUTE: 26,
  NEWNEIGH: 28,
  DELNEIGH: 29,
  GETNEIGH: 30,
  NEWRULE: 32,
  DELRULE: 33,
  GETRULE: 34,
} as const;

export const ARPHRD_ETHER = 1;
export const IFF_UP = 1;
export const IFF_RUNNING = 1 << 6;
export const IFF_NOARP = 1 << 7;
export const IF_OPER_UP = 6;

export const IFLA = {
  ADDRESS: 1,
  IFNAME: 3,
  MTU: 4,
  LINK: 5,
  MASTER: 10,
  PROTINFO: 12,
  OPERSTATE: 16,
  LINKINFO: 18,
  NET_NS_FD: 28,
} as const;

/** Bits of the groups that a socket hears, for `sockaddr_nl`. */
export const RTMGRP = {
  LINK: 1,
  NEIGH: 1 << 2,
  IPV4_IFADDR: 1 << 4,
  IPV4_ROUTE: 1 << 6,
  IPV4_RULE: 1 << 7,
  IPV6_IFADDR: 1 << 8,
  IPV6_ROUTE: 1 << 10,
  IPV6_RULE: 1 << 18,
  /** Forwarding and rp_filter, of a device or of all. */
  IPV4_NETCONF: 1 << 23,
  IPV6_NETCONF: 1 << 24,
} as const;

export const INFO = { KIND: 1, DATA: 2, SLAVE_DATA: 5 } as const;
export const VETH_PEER = 1;
export const VXLAN = {
  ...{
    ID: 1,
    LEARNING: 7,
    PORT_RANGE: 10,
    PROXY: 11,
    L2MISS: 13,
    L3MISS: 14,
    PORT: 15,
    GROUP6: 16,
  },
} as const;
export const BRIDGE = { STP_STATE: 5, VLAN_FILTERING: 7 } as const;
export const BRPORT = {
  STATE: 1,
  LEARNING: 8,
  UNICAST_FLOOD: 9,
  FLUSH: 24,
  MCAST_FLOOD: 27,
  BCAST_FLOOD: 30,
  ISOLATED: 33,
  LOCKED: 39,
} as const;

export const IFA = { ADDRESS: 1, LOCAL: 2, FLAGS: 8 } as const;
/** An IPv6 address is used at once: nobody else can have it. */
export const IFA_F_NODAD = 2;
export const IFA_F_NOPREFIXROUTE = 0x200;

export const RTA = {
  DST: 1,
  SRC: 2,
  OIF: 4,
  GATEWAY: 5,
  PREFSRC: 7,
  METRICS: 8,
  TABLE: 15,
  IP_PROTO: 27,
  DPORT: 29,
} as const;
export const RTAX_MTU = 2;
export const RTN_UNICAST = 1;
export const RTN_LOCAL = 2;
export const RTPROT_UNSPEC = 0;
export const RTPROT_KERNEL = 2;
export const RTPROT_STATIC = 4;
export const SCOPE_UNIVERSE = 0;
export const SCOPE_LINK = 253;
export const SCOPE_HOST = 254;
export const TABLE_UNSPEC = 0;
export const TABLE_MAIN = 254;

export const NDA = { DST: 1, LLADDR: 2 } as const;
export const NUD_PERMANENT = 0x80;
export const NTF_SELF = 0x02;
export const NTF_PROXY = 0x08;

export const RTNH_F_ONLINK = 4;
export const FRA = { IIFNAME: 3, PRIORITY: 6, FWMARK: 10, TABLE: 15, FWMASK: 16 } as const;
export const ACT_TO_TABLE = 1;
