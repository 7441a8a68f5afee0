import type { Finding, ObjectRef } from '../../../../common/api/health/findings.ts';
import { plural } from '../../../../common/base/text.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState } from '../../../../proto/gen/swarm/types.ts';
import { enlargeAdvice, findIngress, isAllocated } from '../../../model/networks/networks.ts';
import type { Context } from '../context.ts';
import { listOf, nodeRef } from '../describe.ts';

/** One finding for all of `nodes` that lack an ingress address, because there can be hundreds. */
export function ingressFindings(
  { tx }: Context,
  nodes: readonly Node[],
  object: ObjectRef,
): Finding[] {
  const ingress = findIngress(tx);
  if (!ingress || !isAllocated(ingress)) return [];
  // A node that is still joining may not have been allocated yet.
  const unattached = nodes.filter(
    ({ attachments, status }) =>
      status?.state === NodeState.READY &&
      !attachments.some(({ network }) => network?.id === ingress.id),
  );
  if (unattached.length === 0) return [];
  const subnets = (ingress.ipam?.configs ?? []).map(({ subnet }) => subnet).join(', ');
  const names = listOf(unattached, (node) => nodeRef(node).name);
  return [
    {
      kind: 'ingress-full',
      severity: 'error',
      object,
      summary: `the ingress network (${subnets}) had no address left for ${plural(unattached.length, 'node')}`,
      details: [`without the routing mesh: ${names}`],
      advice: enlargeAdvice(ingress),
    },
  ];
}
