import { SwarmError } from '../../../common/base/errors.ts';
import { parseSeccompProfile } from '../../../common/docker/containers/seccomp-parser.ts';
import type { OciSeccomp } from '../../../common/docker/containers/seccomp-profile.ts';
import type { HostConfig } from '../config-types.ts';
import { type AppArmorState, appArmorProfile } from './apparmor.ts';
import { capabilities } from './capabilities.ts';
import { checkIsolation } from './isolation.ts';
import { defaultSeccompProfile } from './seccomp-default.ts';
import { compileSeccomp, type SeccompMachine } from './seccomp-filter.ts';
import { parseSecurityOptions } from './security-options.ts';

const BUILT_IN = defaultSeccompProfile();

/** What the machine has to keep containers where they belong. */
export interface SecurityFeatures extends SeccompMachine {
  /** Those that the daemon has itself. */
  readonly capabilities: readonly string[];
  readonly cgroupVersion: 1 | 2;
  readonly seccomp: boolean;
  readonly apparmor: AppArmorState;
  /** Files of this machine's processors that tell what other programs do. */
  readonly cpuThrottlePaths: readonly string[];
}

/** How far a container gets. */
export interface ContainerSecurity {
  readonly capabilities: readonly string[];
  readonly noNewPrivileges: boolean;
  readonly apparmorProfile: string | undefined;
  readonly seccomp: OciSeccomp | undefined;
  readonly maskedPaths: readonly string[];
  readonly readonlyPaths: readonly string[];
  readonly writableCgroups: boolean;
}

/** In Docker's order, then what it has masked since. */
const MASKED_PATHS = [
  '/proc/asound',
  '/proc/acpi',
  '/proc/kcore',
  '/proc/keys',
  '/proc/latency_stats',
  '/proc/timer_list',
  '/proc/timer_stats',
  '/proc/sched_debug',
  '/proc/scsi',
  '/sys/firmware',
  '/sys/devices/virtual/powercap',
  '/proc/interrupts',
];

const READONLY_PATHS = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

/**
 * Decides it from what was asked for and what the machine has. Throws SWM_INVALID_ARGUMENT,
 * SWM_FAILED_PRECONDITION or SWM_NOT_IMPLEMENTED for what cannot be done as asked.
 */
export function containerSecurity(host: HostConfig, features: SecurityFeatures): ContainerSecurity {
  checkIsolation(host);
  const options = parseSecurityOptions(host.SecurityOpt ?? []);
  const privileged = host.Privileged ?? false;
  const granted = capabilities({
    add: host.CapAdd ?? [],
    drop: host.CapDrop ?? [],
    privileged,
    available: features.capabilities,
  });
  const writableCgroups = options.writableCgroups ?? privileged;
  if (options.writableCgroups) checkOwnCgroups(host, features);
  return {
    capabilities: granted,
    noNewPrivileges: options.noNewPrivileges,
    apparmorProfile: appArmorProfile(options.apparmor, { ...features, privileged }),
    seccomp: seccompFilter(options.seccomp, granted, { ...features, privileged }),
    ...systemPaths(host, features),
    writableCgroups,
  };
}

/** What a container cannot see, or not change, of /proc and /sys. */
export function systemPaths(
  { MaskedPaths, Privileged, ReadonlyPaths }: HostConfig,
  { cpuThrottlePaths }: Pick<SecurityFeatures, 'cpuThrottlePaths'>,
): Pick<ContainerSecurity, 'maskedPaths' | 'readonlyPaths'> {
  const masked = Privileged ? [] : [...MASKED_PATHS, ...cpuThrottlePaths];
  // A client that shows everything to a container gives empty lists.
  return {
    maskedPaths: MaskedPaths ?? masked,
    readonlyPaths: ReadonlyPaths ?? (Privileged ? [] : READONLY_PATHS),
  };
}

/** Where a container sees the groups of others, it could change their limits. */
function checkOwnCgroups(
  { CgroupnsMode }: HostConfig,
  { cgroupVersion }: { readonly cgroupVersion: 1 | 2 },
): void {
  if (cgroupVersion === 2 && CgroupnsMode !== 'host') return;
  const found = cgroupVersion === 2 ? 'the host cgroup namespace' : 'cgroup v1';
  throw new SwarmError(
    'SWM_FAILED_PRECONDITION',
    `the security option writable-cgroups requires a private cgroup namespace and ` +
      `cgroup v2, found ${found}`,
  );
}

/**
 * The filter of a container with the capabilities `granted`. `option` is `unconfined`, `builtin`, or the
 * text of a profile, which counts for privileged containers too. Throws SWM_INVALID_ARGUMENT for a bad
 * profile, SWM_FAILED_PRECONDITION for any profile where the kernel has no filters.
 */
function seccompFilter(
  option: string,
  granted: readonly string[],
  host: SeccompMachine & { readonly privileged: boolean; readonly seccomp: boolean },
): OciSeccomp | undefined {
  if (option === 'unconfined') return undefined;
  if (option === 'builtin') {
    if (host.privileged || !host.seccomp) return undefined;
    return compileSeccomp(BUILT_IN, granted, host);
  }
  const profile = parseSeccompProfile(option);
  if (host.seccomp) return compileSeccomp(profile, granted, host);
  throw new SwarmError(
    'SWM_FAILED_PRECONDITION',
    'seccomp is not enabled in the kernel of this node, so a custom profile cannot be applied',
    { hint: 'Omit the profile, or use a node whose kernel has CONFIG_SECCOMP_FILTER.' },
  );
}
