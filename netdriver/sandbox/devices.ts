import { SwarmError } from '../../common/base/errors.ts';
import { errorCode } from '../../common/base/system-errors.ts';
import { devicePrefixOf } from '../../common/docker/networks/network-options.ts';
import { hasIpv6 } from '../base/dual-stack.ts';
import type { EndpointConfig } from '../base/types.ts';
import type { Kernel, Netns } from '../kernel/types.ts';
import type { Sandbox } from './sandbox.ts';

/** Of the device for an endpoint, or without one for the gateway bridge. Throws SWM_CONFLICT. */
export function freeIfname(kernel: Kernel, { netns }: Sandbox, config?: EndpointConfig): string {
  if (config?.ifname) {
    if (!kernel.hasLink(netns, config.ifname)) return config.ifname;
    const message = `cannot use interface name ${config.ifname} on network ${config.network.name}: the container already has an interface with that name`;
    throw new SwarmError('SWM_CONFLICT', message, {
      hint: 'Choose a name that does not begin with eth: those are assigned automatically.',
    });
  }
  const prefix = devicePrefixOf(config?.network.options ?? {});
  for (let index = 0; ; index++) {
    if (!kernel.hasLink(netns, `${prefix}${index}`)) return `${prefix}${index}`;
  }
}

/**
 * Gives a new device the settings of its endpoint, and those of the container that name it: when the
 * namespace was made, it was not there to take them. Throws SWM_INVALID_ARGUMENT.
 */
export function setUpDevice(
  kernel: Kernel,
  sandbox: Sandbox,
  { config, ifname }: { config?: EndpointConfig; ifname: string },
): void {
  const own = Object.entries(config?.sysctls ?? {}).map(
    ([key, value]) => [key.replace('IFNAME', ifname), value] as const,
  );
  for (const [key, value] of own) {
    if (kernel.sysctl(sandbox.netns, key) === undefined)
      throw refusal(key, value, 'no such sysctl');
    if (config && hasIpv6(config.network) && key.endsWith('/disable_ipv6') && value !== '0') {
      throw refusal(
        key,
        value,
        `network ${config.network.name} requires IPv6 in every container; use a network without --ipv6`,
      );
    }
  }
  // Where there is IPv6 it would be switched on again at once.
  const keepsIpv6 = hasIpv6(config?.network ?? sandbox.egress ?? { subnets: [] });
  const named = Object.entries(sandbox.config.sysctls).filter(([key]) => {
    const [, , , device, name] = key.split(/[./]/);
    return device === ifname && !(keepsIpv6 && name === 'disable_ipv6');
  });
  for (const [key, value] of [...named, ...own]) {
    try {
      kernel.setSysctls(sandbox.netns, { [key]: value });
    } catch (error) {
      if (errorCode(error) !== 'EINVAL') throw error;
      throw refusal(key, value, 'the kernel rejected the value');
    }
  }
}

/** Of a device that is still to come; or one that is only written, and so not seen. */
const UNSEEN = /^net.ipv[46].((conf|neigh).(?!(all|default|lo)[./])|route.flush$)/;

/** Throws SWM_INVALID_ARGUMENT for a setting of the container that its new namespace does not have. */
export function refuseUnknownSysctls(
  kernel: Kernel,
  netns: Netns,
  sysctls: readonly (readonly [string, string])[],
): void {
  for (const [key, value] of sysctls) {
    if (UNSEEN.test(key)) continue;
    if (kernel.sysctl(netns, key) !== undefined) continue;
    throw refusal(key, value, 'no such sysctl in a container network namespace');
  }
}

function refusal(key: string, value: string, why: string): SwarmError {
  return new SwarmError(
    'SWM_INVALID_ARGUMENT',
    `cannot set ${key.replaceAll('/', '.')}=${value}: ${why}`,
  );
}
