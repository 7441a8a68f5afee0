import { SwarmError } from '../errors.ts';
import {
  BRIDGES_ONLY,
  bridgeOptionWarnings,
  checkBridgeOptions,
  ignoredOption,
} from './bridge-options.ts';

export const DEVICE_OPTION = 'com.docker.network.bridge.name';
/** What the devices of containers on this network are called, before their number. */
const PREFIX_OPTION = 'com.docker.network.container_iface_prefix';
export const MTU_OPTION = 'com.docker.network.driver.mtu';
/** Of a service's attachment to a network: the virtual address that it is to have there. */
export const VIP_OPTION = 'swarm.virtual-ip';
/** How the balancers of an overlay choose a task: in turn, or by the client's address. */
export const SCHEDULER_OPTION = 'swarm.balancer.scheduler';
const ENCRYPTED_OPTION = 'encrypted';
/** Its value; ESP has none, as Docker's. */
const WIREGUARD = 'wireguard';
const OVERLAYS_ONLY = 'it applies to overlay networks only';

/** What fits the length field of IP. */
const MTU_MAX = 65_535;
export const IPV4_MTU_MIN = 68;
/** Bytes of a packet; a device for smaller ones has no IPv6. */
export const IPV6_MTU_MIN = 1280;
const DEVICE = /^[a-zA-Z0-9_][a-zA-Z0-9_.@+-]{0,14}$/;

/**
 * Whether a network device may have this name. The kernel allows more; but a quote, a blank or a wildcard
 * would mean something else in a firewall rule, and a slash in a path.
 */
export function isDeviceName(name: string): boolean {
  return DEVICE.test(name);
}

/** `eth`, unless the network names another that leaves room for two digits. */
export function devicePrefixOf(options: Readonly<Record<string, string>>): string {
  const prefix = options[PREFIX_OPTION];
  return prefix && isDeviceName(`${prefix}00`) ? prefix : 'eth';
}

/** What a kernel can encrypt packets between nodes with. */
export type Encryption = 'esp' | 'wireguard';

/** By what nodes encrypt what they send each other on an overlay with these options, if they do. */
export function encryptionOf(options: Readonly<Record<string, string>>): Encryption | undefined {
  const { [ENCRYPTED_OPTION]: encrypted } = options;
  if (encrypted === undefined) return undefined;
  return encrypted === WIREGUARD ? 'wireguard' : 'esp';
}

/** Throws SWM_INVALID_ARGUMENT for options of a network that no node could follow. */
export function checkNetworkOptions(
  options: Readonly<Record<string, string>>,
  { ipv6 = false, driver = 'overlay' } = {},
): void {
  const { [DEVICE_OPTION]: device = '', [MTU_OPTION]: mtu = '' } = options;
  if (driver === 'bridge') checkBridgeOptions(options);
  if (driver === 'bridge' && device && !isDeviceName(device)) {
    throw invalid(
      `invalid bridge name ${JSON.stringify(device)}: it has 15 characters at most, of which the ` +
        'first is one of [a-zA-Z0-9_] and the others of [a-zA-Z0-9_.@+-]',
    );
  }
  const min = ipv6 ? IPV6_MTU_MIN : IPV4_MTU_MIN;
  const isMtu = /^\d+$/.test(mtu) && Number(mtu) >= min && Number(mtu) <= MTU_MAX;
  // 0 is the default, as none is.
  if (mtu && mtu !== '0' && !isMtu) {
    throw invalid(
      `invalid ${MTU_OPTION} ${JSON.stringify(mtu)}: must be between ${min} and ${MTU_MAX}${ipv6 ? ' for IPv6' : ''}`,
    );
  }
}

/** Warnings for options that are accepted, as Docker accepts them, but do not do what they say. */
export function networkOptionWarnings(
  options: Readonly<Record<string, string>>,
  driver: string,
): string[] {
  const warnings = bridgeOptionWarnings(options, driver);
  const ignore = (name: string, effect: string) => {
    if (name in options) warnings.push(ignoredOption(options, name, effect));
  };
  const prefix = options[PREFIX_OPTION];
  if (prefix && prefix !== devicePrefixOf(options)) {
    ignore(
      PREFIX_OPTION,
      'a prefix has at most 13 letters, digits and [_.@+-], so interfaces are named eth0, eth1, …',
    );
  }
  if (driver === 'bridge') {
    ignore(ENCRYPTED_OPTION, `${OVERLAYS_ONLY}, and traffic on this bridge is not encrypted`);
    ignore(SCHEDULER_OPTION, OVERLAYS_ONLY);
    return warnings;
  }
  if (options[DEVICE_OPTION]) ignore(DEVICE_OPTION, BRIDGES_ONLY);
  if (!['rr', 'sh'].includes(options[SCHEDULER_OPTION] ?? 'rr')) {
    ignore(
      SCHEDULER_OPTION,
      'the schedulers are rr (round robin) and sh (source hash); rr is used',
    );
  }
  const encrypted = options[ENCRYPTED_OPTION] || 'true';
  if (encrypted !== 'true' && encrypted !== WIREGUARD) {
    warnings.push(
      `option ${ENCRYPTED_OPTION}=${encrypted} turns encryption on (ESP): as in Docker, the option ` +
        'counts whatever its value. Omit it for an unencrypted network',
    );
  }
  return warnings;
}

function invalid(message: string): SwarmError {
  return new SwarmError('SWM_INVALID_ARGUMENT', message);
}
