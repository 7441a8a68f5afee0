import { isIP } from 'node:net';
import { booleanOf } from '../../base/boolean.ts';
import { invalid } from '../../base/errors.ts';
import { isUnspecifiedAddress } from '../../net/unspecified-address.ts';

type Options = Readonly<Record<string, string>>;

export const ICC_OPTION = 'com.docker.network.bridge.enable_icc';
export const MASQUERADE_OPTION = 'com.docker.network.bridge.enable_ip_masquerade';
/** The default host address of published ports. May be IPv4 or IPv6, despite the option's name. */
export const HOST_BINDING_OPTION = 'com.docker.network.bridge.host_binding_ipv4';
const INHIBIT_OPTION = 'com.docker.network.bridge.inhibit_ipv4';
const TRUSTED_OPTION = 'com.docker.network.bridge.trusted_host_interfaces';
export const BRIDGES_ONLY = 'it applies to bridge networks only';
const modeOption = (family: Family) => `com.docker.network.bridge.gateway_mode_ipv${family}`;
const sourceOption = (family: Family) => `com.docker.network.host_ipv${family}`;

const FAMILIES = [4, 6] as const;
type Family = (typeof FAMILIES)[number];

export function isSwitchedOff(options: Options, name: string): boolean {
  return booleanOf(options[name] ?? '') === false;
}

function isSwitchedOn(options: Options, name: string): boolean {
  return booleanOf(options[name] ?? '') === true;
}

/** The host address that is the source of a bridge's egress traffic, if one is configured. */
export function sourceAddressOf(options: Options, family: Family): string | undefined {
  const address = options[sourceOption(family)] ?? '';
  const isAddress = isIP(address) === family && !address.includes('%');
  return isAddress && !isUnspecifiedAddress(address) ? address : undefined;
}

/** Warnings for bridge options that have no effect. Values that ask for the default get none: tools copy them between networks. */
export function bridgeOptionWarnings(options: Options, driver: string): string[] {
  const differs = (name: string, ...defaults: string[]) =>
    !['', ...defaults].includes(options[name] ?? '');
  const inhibit = [INHIBIT_OPTION].filter((name) => differs(name) && !isSwitchedOff(options, name));
  const routing = [
    ...FAMILIES.map(modeOption).filter((name) => differs(name, 'nat')),
    ...[TRUSTED_OPTION].filter((name) => differs(name)),
  ];
  const ignored = (names: string[], effect: string) =>
    names.map((name) => ignoredOption(options, name, effect));
  if (driver === 'bridge') {
    return [
      ...ignored(inhibit, 'the bridge gets its gateway address, so containers can reach the host'),
      ...ignored(
        routing,
        'the gateway mode is nat, so the host reaches every container and other machines reach only published ports',
      ),
    ];
  }
  const icc = [ICC_OPTION].filter((name) => differs(name) && !isSwitchedOn(options, name));
  const others = [
    ...[MASQUERADE_OPTION].filter((name) => differs(name) && !isSwitchedOn(options, name)),
    ...[HOST_BINDING_OPTION, ...FAMILIES.map(sourceOption)].filter((name) =>
      differs(name, '0.0.0.0'),
    ),
  ];
  return [
    ...ignored(icc, `${BRIDGES_ONLY}, and containers on this overlay can reach each other`),
    ...ignored([...inhibit, ...routing, ...others], BRIDGES_ONLY),
  ];
}

export function ignoredOption(options: Options, name: string, effect: string): string {
  return `option ${name}${options[name] ? `=${options[name]}` : ''} is ignored: ${effect}`;
}

/** Throws SWM_INVALID_ARGUMENT for malformed values, as Docker's bridge driver does. */
export function checkBridgeOptions(options: Options): void {
  const check = (name: string, what: string, isValid: (value: string) => boolean) => {
    const value = options[name];
    if (!value || isValid(value)) return;
    throw invalid(`invalid option ${name}=${value}: must be ${what}`);
  };
  for (const name of [ICC_OPTION, MASQUERADE_OPTION, INHIBIT_OPTION]) {
    check(name, 'true or false', (value) => booleanOf(value) !== undefined);
  }
  check(HOST_BINDING_OPTION, 'an IP address', (value) => isIP(value) !== 0);
  for (const family of FAMILIES) {
    check(
      sourceOption(family),
      `an IPv${family} address of the host`,
      (value) => isUnspecifiedAddress(value) || !!sourceAddressOf(options, family),
    );
  }
}
