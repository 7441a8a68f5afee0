import { invalid } from '../../base/errors.ts';
import { isDeviceName } from './network-options.ts';

export const NAME_OPTION = 'com.docker.network.endpoint.ifname';
const SYSCTLS_OPTION = 'com.docker.network.endpoint.sysctls';
/** IFNAME is a placeholder for the interface, whose name is not known in advance. */
const SYSCTL = /^net\.(ipv4|ipv6|mpls)\.(conf|neigh)\.IFNAME\.(\w+)=(.+)$/i;
/** `all` and `default` are sysctl directories of the kernel. */
const RESERVED = ['all', 'default', 'lo'];

type Options = Readonly<Record<string, string>>;

/** The settings that a container requests for its interface on one network. */
export interface DeviceSettings {
  readonly ifname?: string;
  /** Keys look like `net/ipv4/conf/IFNAME/forwarding`. */
  readonly sysctls?: Readonly<Record<string, string>>;
}

/** Throws SWM_INVALID_ARGUMENT for invalid driver options of a network attachment. */
export function checkEndpointOptions(options: Options): void {
  const name = options[NAME_OPTION];
  if (name && !isOwnName(name)) {
    throw invalid(
      `invalid option ${NAME_OPTION}=${name}: an interface name has at most 15 letters, digits and [_.@+-], and must not be ${RESERVED.join(', ')}`,
    );
  }
  const wrong = sysctlsIn(options).find((one) => !SYSCTL.test(one));
  if (wrong === undefined) return;
  throw invalid(
    `invalid setting "${wrong}" in ${SYSCTLS_OPTION}`,
    'Write it as net.ipv4.conf.IFNAME.log_martians=1, with the literal word IFNAME. Use --sysctl for other settings.',
  );
}

/** Skips invalid options: stored containers and services may predate the validation. */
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
