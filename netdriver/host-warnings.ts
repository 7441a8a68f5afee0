import { portInUseWarning } from '../common/net/published-ports.ts';
import type { NetDriverComponents, Parts } from './compose.ts';
import { exhaustionsIn, exhaustionWarning } from './diagnostics/exhaustion.ts';
import { HOST } from './kernel/types.ts';
import type { Sandbox } from './sandbox/sandbox.ts';

type Sources = Pick<NetDriverComponents, 'gossip' | 'kernel'> &
  Pick<Parts, 'firewallWatch' | 'gate' | 'overlays' | 'pathWatch'>;

/** See `NetDriverApi.warnings`. */
export function hostWarnings(sources: Sources, sandboxes: Iterable<Sandbox>): string[] {
  const { firewallWatch, gate, gossip, kernel, overlays, pathWatch } = sources;
  const balancers = overlays.list().flatMap(({ balancer }) => balancer?.sandbox.netns ?? []);
  const containers = [...sandboxes].map(({ netns }) => netns);
  const namespaces = new Set([HOST, ...balancers, ...containers]);
  return [
    ...firewallWatch.warnings,
    ...gossip.warnings(),
    ...pathWatch.warnings(),
    ...exhaustionsIn(kernel, [...namespaces]).map(exhaustionWarning),
    ...gate.portsInUse.map((port) => portInUseWarning(port, 'this node')),
  ];
}
