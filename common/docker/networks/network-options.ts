import { invalid } from '../../base/errors.ts';
import {
  BRIDGES_ONLY,
  bridgeOptionWarnings,
  checkBridgeOptions,
  ignoredOption,
} from './bridge-options.ts';

export const DEVICE_OPTION = 'com.docker.network.bridge.name';
/** The name prefix of container interfaces on this network; a number follows it. */
const PREFIX_OPTION = 'com.docker.network.container_iface_prefix';
export const MTU_OPTION = 'com.docker.network.driver.mtu';
/** An option of a service's network attachment: the VIP requested on that network. */
export const VIP_OPTION = 'swarm.virtual-ip';
/** How an overlay's load balancers choose a task: round robin or source hash. */
export const SCHEDULER_OPTION = 'swarm.balancer.scheduler';
const ENCRYPTED_OPTION = 'encrypted';
/** The option's value for WireGuard. ESP needs no value, as in Docker. */
const WIREGUARD = 'wireguard';
const OVERLAYS_ONLY = 'it applies to overlay networks only';

/** The maximum of the IP length field. */
const MTU_MAX = 65_535;
export const IPV4_MTU_MIN = 68;
/** In bytes. The kernel disables IPv6 on an interface with a smaller MTU. */
export const IPV6_MTU_MIN = 1280;
const DEVICE = /^[a-zA-Z0-9_][a-zA-Z0-9_.@+-]{0,14}$/;

/**
 * Whether this is an acceptable interface name. Stricter than the kernel: quotes, spaces and
 * wildcards are special in firewall rules, and slashes in paths.
 */
export function isDeviceName(name: string): boolean {
  return DEVICE.test(name);
}

/** `eth`, unless the network sets a valid prefix that leaves space for two digits. */
export function devicePrefixOf(options: Readonly<Record<string, string>>): string {
  const prefix = options[PREFIX_OPTION];
  return prefix && isDeviceName(`${prefix}00`) ? prefix : 'eth';
}

/** The kernel mechanisms that can encrypt traffic between nodes. */
export type Encryption = 'esp' | 'wireguard';

/** The encryption of an overlay with these options; undefined if it is unencrypted. */
export function encryptionOf(options: Readonly<Record<string, string>>): Encryption | undefined {
  const { [ENCRYPTED_OPTION]: encrypted } = options;
  if (encrypted === undefined) return undefined;
  return encrypted === WIREGUARD ? 'wireguard' : 'esp';
}

/** Throws SWM_INVALID_ARGUMENT for network options that no node could apply. */
export function checkNetworkOptions(
  options: Readonly<Record<string, string>>,
  { ipv6 = false, driver = 'overlay' } = {},
): void {
  const { [DEVICE_OPTION]: device = '', [MTU_OPTION]: mtu = '' } = options;
  if (driver === 'bridge') checkBridgeOptions(options);
  if (driver === 'bridge' && device && !isDeviceName(device)) {
    throw invalid(
      `invalid bridge name ${JSON.stringify(device)}: must be at most 15 characters, the ` +
        'first from [a-zA-Z0-9_] and the rest from [a-zA-Z0-9_.@+-]',
    );
  }
  const min = ipv6 ? IPV6_MTU_MIN : IPV4_MTU_MIN;
  const isMtu = /^\d+$/.test(mtu) && Number(mtu) >= min && Number(mtu) <= MTU_MAX;
  // 0 selects the default, like an absent option.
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
        'applies regardless of its value. Omit it for an unencrypted network',
    );
  }
  return warnings;
}
