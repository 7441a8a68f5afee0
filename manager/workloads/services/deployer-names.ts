// Records which DNS names of a service a deployer added, so that they capture no other stack's traffic.

import { mayCollide } from '../../../common/workloads/service-names.ts';
import type { DeployerName } from '../../../proto/gen/swarm/dns.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import {
  deployerNamesOn,
  foreignNames,
  hostnameOf,
  namesOn,
  STACK_DNS_LEVEL,
} from '../../model/networks/dns-names.ts';
import { raiseRequiredLevel, supportsLevel } from '../../model/nodes/cluster-level.ts';
import { owningStack } from '../../model/owners.ts';
import { knownSpecs } from '../../model/releases/facts.ts';
import { nameOf, networksOf } from '../../model/specs/specs.ts';
import { hasEnded } from '../../model/tasks/tasks.ts';
import type { ReadTx, WriteTx } from '../../store/types.ts';

/** A name is classified once, when it is added: what another stack does later does not change it. */
export function withDeployerNames(
  tx: WriteTx,
  stored: Service | undefined,
  service: Service,
  callerStacks: readonly string[] | undefined,
): Service {
  // An older manager would drop the record.
  const stacks = callerStacks && supportsLevel(tx, STACK_DNS_LEVEL) ? callerStacks : undefined;
  if (!stacks && !stored?.deployerNames) return service;
  const added = networksOf(service.spec).flatMap(({ target }) => {
    const known = new Set(namesOn(stored?.spec, target));
    const names = [...new Set(namesOn(service.spec, target))].filter((name) => !known.has(name));
    return stacks && names.length > 0 ? classify(tx, stacks, target, names) : [];
  });
  const all = [...stillUsed(tx, stored, service), ...added];
  const names = [...new Map(all.map((one) => [`${one.networkId} ${one.name}`, one])).values()];
  return { ...service, deployerNames: names.length > 0 ? { names } : undefined };
}

function classify(
  tx: WriteTx,
  stacks: readonly string[],
  networkId: string,
  names: readonly string[],
): DeployerName[] {
  const network = tx.get('network', networkId);
  const isOwn = network !== undefined && stacks.includes(owningStack('network', network) ?? '');
  const taken = foreignNames(tx, stacks, networkId).filter(({ isStackLocal }) => !isStackLocal);
  return names.map((name) => {
    const isTaken = taken.some((other) => mayCollide(name, other.name));
    // A downgrade would make the name public.
    if (isTaken) raiseRequiredLevel(tx, STACK_DNS_LEVEL);
    // A domain, or a template that may expand to one, would capture external traffic.
    const isPrivate = isTaken || name.includes('.');
    return { networkId, name, isPrivate, isFallback: !isPrivate && !isOwn };
  });
}

/** A removed name stays restricted while a rollback can restore it, or a task still has it. */
function stillUsed(tx: ReadTx, stored: Service | undefined, service: Service): DeployerName[] {
  const networkIds = new Set(stored?.deployerNames?.names.map(({ networkId }) => networkId));
  return [...networkIds].flatMap((id) => {
    const names = [...deployerNamesOn(stored, id).values()];
    const inSpecs = new Set(knownSpecs(service).flatMap((spec) => [...namesOn(spec, id)]));
    if (names.every(({ name }) => inSpecs.has(name))) return names;
    const inTasks = namesOfTasks(tx, service, id);
    return names.filter(({ name }) => inSpecs.has(name) || inTasks.has(name));
  });
}

function namesOfTasks(tx: ReadTx, { id, spec }: Service, networkId: string): Set<string> {
  const names = new Set<string>();
  for (const task of tx.find('task', { serviceId: id })) {
    const attachment =
      task.networks.find(({ network }) => network?.id === networkId) ??
      task.spec?.networks.find(({ target }) => target === networkId);
    if (!attachment || hasEnded(task)) continue;
    for (const alias of attachment.aliases) names.add(alias.toLowerCase());
    names.add(hostnameOf(task.spec, nameOf(spec)));
  }
  return names;
}
