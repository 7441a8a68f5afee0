import { isIP } from 'node:net';
import { SwarmError } from './errors.ts';

type Options = Readonly<Record<string, string>>;

export const ICC_OPTION = 'com.docker.network.bridge.enable_icc';
export const MASQUERADE_OPTION = 'com.docker.network.bridge.enable_ip_masquerade';
/** Where ports without an address are published; of either family, whatever its name says. */
export const HOST_BINDING_OPTION = 'com.docker.network.bridge.host_binding_ipv4';
const INHIBIT_OPTION = 'com.docker.network.bridge.inhibit_ipv4';
const TRUSTED_OPTION = 'com.docker.network.bridge.trusted_host_interfaces';
const modeOption = (family: Family) => `com.docker.network.bridge.gateway_mode_ipv${family}`;
const sourceOption = (family: Family) => `com.docker.network.host_ipv${family}`;

const FAMILIES = [4, 6] as const;
type Family = (typeof FAMILIES)[number];

/** The words that Docker takes. */
const YES = ['1', 't', 'T', 'true', 'True', 'TRUE'];
const NO = ['0', 'f', 'F', 'false', 'False', 'FALSE'];

export function isSwitchedOff(options: Options, name: string): boolean {
  return NO.includes(options[name] ?? '');
}

/** The address of the host with which packets leave a bridge, where one is named. */
export function sourceAddressOf(options: Options, family: Family): string | undefined {
  const address = options[sourceOption(family)] ?? '';
  const isAddress = isIP(address) === family && !address.includes('%');
  return isAddress && !isAnywhere(address) ? address : undefined;
}

/**
 * Throws SWM_INVALID_ARGUMENT for options of Docker's bridges that this network would not follow. Those that
 * ask for what it does anyway pass: tools copy them from other networks.
 */
export function checkBridgeOptions(options: Options, driver: string): void {
  checkValues(options);
  const refuse = (name: string, why: string, hint: string) =>
    new SwarmError(
      'SWM_INVALID_ARGUMENT',
      `cannot follow the option ${name}=${options[name]}: ${why}`,
      { hint },
    );
  if (YES.includes(options[INHIBIT_OPTION] ?? '')) {
    throw refuse(
      INHIBIT_OPTION,
      'a bridge has the address of its gateway here',
      'Leave it out; --internal makes a network without a way outside.',
    );
  }
  const direct = [
    ...FAMILIES.map(modeOption).filter((name) => (options[name] || 'nat') !== 'nat'),
    ...(options[TRUSTED_OPTION] ? [TRUSTED_OPTION] : []),
  ][0];
  if (direct) {
    throw refuse(
      direct,
      'the host reaches all containers of its bridges, and other machines their published ports alone',
      'Leave it out, and publish the ports that others need.',
    );
  }
  if (driver === 'bridge') return;
  const [ofBridges] = [
    ...[ICC_OPTION, MASQUERADE_OPTION].filter((name) => isSwitchedOff(options, name)),
    ...[HOST_BINDING_OPTION, ...FAMILIES.map(sourceOption)].filter(
      (name) => !['', '0.0.0.0'].includes(options[name] ?? ''),
    ),
  ];
  if (ofBridges)
    throw refuse(ofBridges, 'it is for bridges', 'Leave it out, or say --driver bridge.');
}

function checkValues(options: Options): void {
  const check = (name: string, what: string, isValid: (value: string) => boolean) => {
    const value = options[name];
    if (!value || isValid(value)) return;
    throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid option ${name}=${value}: it is ${what}`);
  };
  for (const name of [ICC_OPTION, MASQUERADE_OPTION, INHIBIT_OPTION]) {
    check(name, 'true or false', (value) => [...YES, ...NO].includes(value));
  }
  check(HOST_BINDING_OPTION, 'an IP address', (value) => isIP(value) !== 0);
  for (const family of FAMILIES) {
    check(
      sourceOption(family),
      `an IPv${family} address of the host`,
      (value) => isAnywhere(value) || !!sourceAddressOf(options, family),
    );
  }
}

function isAnywhere(address: string): boolean {
  return address === '0.0.0.0' || address === '::';
}
