// Writes a sandbox's nftables rules, with the routes and conntrack changes that they require.

import { ipv6For } from '../../base/dual-stack.ts';
import { ipOf } from '../../base/ipv4.ts';
import type { Kernel } from '../../kernel/types.ts';
import { restore } from '../../reconcile/restore.ts';
import type { Sandbox } from '../sandbox.ts';
import { returnPlan } from '../sandbox-plan.ts';
import { sandboxRulesets } from './sandbox-rules.ts';

export async function applyRules(kernel: Kernel, sandbox: Sandbox): Promise<void> {
  const { ingress } = sandbox;
  if (sandbox.needsReturnRoutes) await addReturnRoutes(kernel, sandbox);
  await sandbox.rules?.set(...sandboxRulesets(sandbox));
  if (!ingress) return;
  const [old, outside] = [sandbox.outside, ipOf(sandbox.egress?.address ?? '')];
  sandbox.outside = outside;
  if (!old || old === outside) return;
  const ip = ipOf(ingress.address);
  await deleteUdpFlows(kernel, sandbox, [ip, ipv6For(ingress.config.network, ip) ?? []].flat());
}

async function addReturnRoutes(kernel: Kernel, sandbox: Sandbox): Promise<void> {
  const plan = returnPlan(sandbox, (ifname) => kernel.hasLink(sandbox.netns, ifname));
  await restore(kernel, sandbox.netns, plan).catch((error) => {
    // Such a container may have removed the address that these routes need.
    if (!sandbox.config.configuresNetwork) throw error;
  });
}

/** Conntrack keeps a UDP flow's first NAT decision, even after the rules change. */
export function deleteUdpFlows(
  kernel: Kernel,
  { netns }: Sandbox,
  destinations: readonly string[],
): Promise<void> {
  return kernel.deleteFlows(
    netns,
    destinations.map((originalDestination) => ({ protocol: 'udp', originalDestination })),
  );
}
