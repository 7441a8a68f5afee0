// Which DNS names a deployer may add to a network. manager/workloads/services/deployer-names.ts confines those that pass.

import { describeNodes } from '../../../common/cluster/feature-level.ts';
import { isShortName, mayCollide } from '../../../common/workloads/service-names.ts';
import type { Network } from '../../../proto/gen/swarm/objects.ts';
import {
  type ForeignName,
  foreignNames,
  nodesMixingStacks,
} from '../../model/networks/dns-names.ts';
import { isOverlay, networkName } from '../../model/networks/networks.ts';
import { owningStack } from '../../model/owners.ts';
import { privilege, type Violation } from './rules.ts';
import { type Context, isReservedBy, owns } from './scope.ts';

/** `added` are in lower case: aliases, a hostname pattern, and the service's name if it joins the network. */
export function* dnsNameViolations(
  context: Context,
  network: Network,
  added: readonly string[],
): Iterable<Violation> {
  const { tx, caller } = context;
  if (!caller.Stacks || added.length === 0) return;
  const foreign = foreignNames(tx, caller.Stacks, network.id);
  for (const name of added) {
    const problem = problemOf(context, network, name, foreign);
    if (!problem) continue;
    const message = `the name ${name} on network ${networkName(network)} could shadow ${problem}`;
    yield privilege('alias', [network.id, name], message);
  }
}

function problemOf(
  context: Context,
  network: Network,
  name: string,
  foreign: readonly ForeignName[],
): string | undefined {
  const inUse = 'one that another stack uses';
  const rename = '(choose another name)';
  const isOpenTemplate = name.includes('{{');
  const rivals = foreign.filter((other) => isOpenTemplate || mayCollide(name, other.name));
  const admins = rivals.filter(({ isDeployers }) => !isDeployers);
  // A full name outranks every alias. Another deployer's alias must not keep a stack from its own prefix.
  if (name === context.name.toLowerCase())
    return admins.length > 0 ? `${inUse} ${rename}` : undefined;
  if (!owns(context, owningStack('network', network))) {
    if (name.includes('.')) return `an external domain ${rename}`;
    const stack =
      name.includes('_') &&
      context.stacks().find((one) => !owns(context, one) && isReservedBy(one, name));
    if (stack) return `a service of stack ${stack} ${rename}`;
  }
  // Hostnames such as the node's often repeat, and rank below services' names on every release.
  if (rivals.every(({ isHostname }) => isHostname)) return undefined;
  const isChosen = !isShortName(name, context.name, context.stack);
  const takesAdmins = isChosen && admins.some(({ isHostname }) => !isHostname);
  // Only the grants of overlays carry the restrictions of a name.
  if (takesAdmins || isOpenTemplate || !isOverlay(network)) return `${inUse} ${rename}`;
  const outdated = nodesMixingStacks(context.tx);
  return outdated.length > 0
    ? `${inUse}, until these nodes are upgraded: ${describeNodes(outdated)}`
    : undefined;
}
