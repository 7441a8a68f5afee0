import { SwarmError } from '../errors.ts';
import { isDeviceName } from './network-options.ts';

const NAME_OPTION = 'com.docker.network.endpoint.ifname';
const SYSCTLS_OPTION = 'com.docker.network.endpoint.sysctls';
/** The word IFNAME stands for the device, whose name is not known beforehand. */
const SYSCTL = /^net\.(ipv4|ipv6|mpls)\.(conf|neigh)\.IFNAME\.(\w+)=(.+)$/i;
/** The kernel has settings under the first two. */
const RESERVED = ['all', 'default', 'lo'];

type Options = Readonly<Record<string, string>>;

/** What a container wants of its device on one network. */
export interface DeviceSettings {
  readonly ifname?: string;
  /** As `net/ipv4/conf/IFNAME/forwarding`. */
  readonly sysctls?: Readonly<Record<string, string>>;
}

/** Throws SWM_INVALID_ARGUMENT for options of the driver, given with an attachment, that cannot be followed. */
export function checkEndpointOptions(options: Options): void {
  const name = options[NAME_OPTION];
  if (name && !isOwnName(name)) {
    throw new SwarmError(
      'SWM_INVALID_ARGUMENT',
      `invalid option ${NAME_OPTION}=${name}: a device has a name of at most 15 letters, digits and [_.@+-], and not ${RESERVED.join(', ')}`,
    );
  }
  const wrong = sysctlsIn(options).find((one) => !SYSCTL.test(one));
  if (wrong === undefined) return;
  throw new SwarmError('SWM_INVALID_ARGUMENT', `invalid setting "${wrong}" in ${SYSCTLS_OPTION}`, {
    hint: 'Write it as net.ipv4.conf.IFNAME.log_martians=1, with the word IFNAME. Other settings are for --sysctl.',
  });
}

/** Leaves out what is invalid: containers and services may be older than the check. */
export function deviceSettings(options: Options): DeviceSettings {
  const ifname = options[NAME_OPTION] ?? '';
  const sysctls = sysctlsIn(options).flatMap((one) => {
    const [, family, kind, name, value] = SYSCTL.exec(one) ?? [];
    return value ? [[`net/${family}/${kind}/IFNAME/${name}`, value]] : [];
  });
  return {
    ...(isOwnName(ifname) ? { ifname } : {}),
    ...(sysctls.length > 0 ? { sysctls: Object.fromEntries(sysctls) } : {}),
  };
}

function sysctlsIn(options: Options): string[] {
  return (options[SYSCTLS_OPTION] ?? '')
    .split(',')
    .map((one) => one.trim())
    .filter(Boolean);
}

function isOwnName(name: string): boolean {
  return isDeviceName(name) && !RESERVED.includes(name);
}
