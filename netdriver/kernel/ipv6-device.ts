import { ipv6Sysctls } from '../base/dual-stack.ts';
import type { Kernel, Netns } from './types.ts';

const DEFAULT_DISABLED = 'net.ipv6.conf.default.disable_ipv6';

/**
 * Runs `create`, which adds a device to a container's namespace, and gives the device `ipv6Sysctls`.
 * It inherits `disable_ipv6` from the namespace's default, because a write to its own setting busy-waits
 * for the RTNL lock, which is contended while many containers start.
 */
export async function createIpv6Device(
  kernel: Kernel,
  { netns, ifname }: { netns: Netns; ifname: string },
  create: () => Promise<void>,
): Promise<void> {
  const wasDisabled = kernel.sysctl(netns, DEFAULT_DISABLED) === '1';
  if (wasDisabled) kernel.setSysctls(netns, { [DEFAULT_DISABLED]: '0' });
  try {
    await create();
  } finally {
    if (wasDisabled) kernel.setSysctls(netns, { [DEFAULT_DISABLED]: '1' });
  }
  const differing = Object.entries(ipv6Sysctls(ifname)).filter(
    ([key, value]) => !key.endsWith('/disable_ipv6') || kernel.sysctl(netns, key) !== value,
  );
  kernel.setSysctls(netns, Object.fromEntries(differing));
}
