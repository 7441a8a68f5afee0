import { portInUseWarning } from '../common/edge/published-ports.ts';
import type { NetDriverComponents, Parts } from './compose.ts';
import { exhaustionsIn, exhaustionWarning } from './diagnostics/exhaustion.ts';
import { HOST } from './kernel/types.ts';
import type { Sandbox } from './sandbox/sandbox.ts';

type Sources = Pick<NetDriverComponents, 'gossip' | 'kernel'> &
  Pick<Parts, 'filter' | 'firewallWatch' | 'gate' | 'overlays' | 'pathWatch'>;

/** See `NetDriverApi.warnings`. */
export function hostWarnings(sources: Sources, sandboxes: Iterable<Sandbox>): string[] {
  const { firewallWatch, gate, gossip, kernel, overlays, pathWatch } = sources;
  const balancers = overlays.list().flatMap(({ balancer }) => balancer?.sandbox.netns ?? []);
  const containers = [...sandboxes].map(({ netns }) => netns);
  const namespaces = new Set([HOST, ...balancers, ...containers]);
  return [
    ...firewallWatch.warnings,
    ...senderWarnings(sources.filter),
    ...gossip.warnings(),
    ...pathWatch.warnings(),
    ...exhaustionsIn(kernel, [...namespaces]).map(exhaustionWarning),
    ...gate.portsInUse.map((port) => portInUseWarning(port, 'this node')),
  ];
}

function senderWarnings(filter: Parts['filter']): string[] {
  const senders = filter.isEnforced ? [] : filter.senders;
  if (senders.length === 0) return [];
  return [
    `this node has accepted ${filter.packets} VXLAN packets from non-members: ${senders.join(', ')}. ` +
      'To drop them, run "swarmctl swarm update --data-path-filter enforce" on a manager.',
  ];
}
