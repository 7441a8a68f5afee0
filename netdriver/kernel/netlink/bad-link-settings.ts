import { ARPHRD_ETHER, BRIDGE, BRPORT, IFF_NOARP, IFF_RUNNING, IFLA, INFO } from './constants.ts';
import { type Attributes, attribute, nested, text, u8, u32 } from './message.ts';

interface Usual {
  readonly type: number;
  readonly value: Buffer;
}

const NO_ARP = 'arp off';
const NOT_FORWARDING = 'state not forwarding';

/** Defaults of new bridges and ports, keyed by the ip(8) or bridge(8) name of the non-default setting. */
const OF_BRIDGES: Readonly<Record<string, Usual>> = {
  'stp_state on': { type: BRIDGE.STP_STATE, value: u32(0) },
  'vlan_filtering on': { type: BRIDGE.VLAN_FILTERING, value: u8(0) },
};
const OF_PORTS: Readonly<Record<string, Usual>> = {
  [NOT_FORWARDING]: { type: BRPORT.STATE, value: u8(3) },
  'learning off': { type: BRPORT.LEARNING, value: u8(1) },
  'flood off': { type: BRPORT.UNICAST_FLOOD, value: u8(1) },
  'mcast_flood off': { type: BRPORT.MCAST_FLOOD, value: u8(1) },
  'bcast_flood off': { type: BRPORT.BCAST_FLOOD, value: u8(1) },
  'locked on': { type: BRPORT.LOCKED, value: u8(0) },
};

/** See `Link.badSettings`. `flags` and `type` are from struct ifinfomsg. */
export function badSettingsOf(
  { flags, type }: { readonly flags: number; readonly type: number },
  { bridge, port }: { readonly bridge: Attributes | undefined; readonly port: Attributes },
): string[] {
  return [
    // WireGuard and other tunnel devices have no ARP.
    ...(type === ARPHRD_ETHER && flags & IFF_NOARP ? [NO_ARP] : []),
    ...(bridge ? unusual(OF_BRIDGES, bridge) : []),
    // A port without carrier never forwards.
    ...unusual(OF_PORTS, port).filter((one) => one !== NOT_FORWARDING || flags & IFF_RUNNING),
  ];
}

/** How to reset bad settings: flags to clear, and device and port attributes. */
export function withoutBadSettings(badSettings: readonly string[]) {
  const values = (usual: Readonly<Record<string, Usual>>) =>
    badSettings.flatMap((one) => {
      const found = usual[one];
      return found ? [attribute(found.type, found.value)] : [];
    });
  const bridge = values(OF_BRIDGES);
  const kind = attribute(INFO.KIND, text('bridge'));
  return {
    flags: badSettings.includes(NO_ARP) ? IFF_NOARP : 0,
    link: bridge.length > 0 ? [nested(IFLA.LINKINFO, kind, nested(INFO.DATA, ...bridge))] : [],
    port: values(OF_PORTS),
  };
}

function unusual(usual: Readonly<Record<string, Usual>>, present: Attributes): string[] {
  return Object.keys(usual).filter((name) => {
    const { type, value } = usual[name] as Usual;
    return present.get(type)?.equals(value) === false;
  });
}
