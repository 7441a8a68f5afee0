import { append } from '../../common/base/group-by.ts';
import type { Kernel, LinkOp, Netns } from '../kernel/types.ts';
import { describeDrift } from './describe-drift.ts';
import { differences, needsIpv6 } from './differences.ts';
import type { Repair } from './reconciler.ts';

/** The desired state of a namespace. */
export interface NamespacePlan {
  /** See `differences`. */
  readonly ops: readonly LinkOp[];
  readonly sysctls: Readonly<Record<string, string>>;
}

const KINDS: Readonly<Record<LinkOp['op'], string>> = {
  'add-bridge': 'device',
  'add-veth': 'device',
  'add-vxlan': 'device',
  'add-wireguard': 'device',
  'set-link': 'device',
  'add-address': 'address',
  'del-address': 'address',
  'set-route': 'route',
  'del-route': 'route',
  'add-rule': 'rule',
  'del-rule': 'rule',
  'set-neighbour': 'neighbour',
  'del-neighbour': 'neighbour',
  'add-ndp-proxy': 'neighbour',
  'del-ndp-proxy': 'neighbour',
  'set-fdb': 'forwarding',
  'del-fdb': 'forwarding',
};

/**
 * Applies the missing parts of the plan and touches nothing else. Sysctls are set before and after: a device
 * accepts IPv6 addresses only while IPv6 is enabled on it, and a new device inherits the namespace's
 * defaults.
 */
export async function restore(
  kernel: Kernel,
  netns: Netns,
  plan: NamespacePlan,
  present = kernel.state(netns),
): Promise<Repair[]> {
  const ops = differences(plan.ops, present);
  const sysctls = { ...sysctlsFor(plan.ops), ...plan.sysctls };
  const settings = restoreSysctls(kernel, netns, sysctls);
  await kernel.apply(netns, ops);
  const more = ops.length > 0 ? restoreSysctls(kernel, netns, sysctls) : [];
  return [...settings, ...more, ...repairsOf(netns, ops)];
}

/** The settings without which these operations fail or have no effect. */
export function sysctlsFor(ops: readonly LinkOp[]): Record<string, string> {
  const sysctls: Record<string, string> = {};
  for (const op of ops) {
    if (!needsIpv6(op)) continue;
    sysctls[`net/ipv6/conf/${op.dev}/disable_ipv6`] = '0';
    if (op.op !== 'add-ndp-proxy') continue;
    sysctls[`net/ipv6/conf/${op.dev}/proxy_ndp`] = '1';
    // By default, the kernel delays each answer by up to 0.8 s.
    sysctls[`net/ipv6/neigh/${op.dev}/proxy_delay`] = '0';
  }
  return sysctls;
}

/**
 * Whether a container's interface is gone, given that its veth peer is. While the peer exists, the container
 * has only moved or renamed the interface.
 */
export function isDetached(
  kernel: Kernel,
  { netns, ifname }: { netns: Netns; ifname: string },
): boolean {
  return kernel.hasNetns(netns) && !kernel.hasLink(netns, ifname);
}

/** One repair per kind of object, because whole tables can vanish at once. */
export function repairsOf(netns: Netns, ops: readonly LinkOp[]): Repair[] {
  const byKind = new Map<string, LinkOp[]>();
  for (const op of ops) append(byKind, KINDS[op.op], op);
  return [...byKind].map(([kind, [first, ...others]]) => {
    const more = others.length > 0 ? ` and ${others.length} more` : '';
    return { kind, netns, what: `${first ? describeDrift(first) : ''}${more}` };
  });
}

/** Writes those that differ. */
export function restoreSysctls(
  kernel: Kernel,
  netns: Netns,
  wanted: Readonly<Record<string, string>>,
): Repair[] {
  const changed = Object.entries(wanted).filter(([key, value]) => {
    const present = kernel.sysctl(netns, key);
    return present !== undefined && present !== value;
  });
  if (changed.length > 0) kernel.setSysctls(netns, Object.fromEntries(changed));
  return changed.map(([key, value]) => ({ kind: 'setting', netns, what: `${key}=${value}` }));
}
