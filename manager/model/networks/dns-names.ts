// The DNS names of services, and which of them other stacks resolve.

import { type NodeRelease, releaseOf } from '../../../common/cluster/feature-level.ts';
import { hostnamePattern } from '../../../common/workloads/service-names.ts';
import type { DeployerName } from '../../../proto/gen/swarm/dns.ts';
import type { Service } from '../../../proto/gen/swarm/objects.ts';
import type { ServiceSpec, TaskSpec } from '../../../proto/gen/swarm/specs.ts';
import { stackOf } from '../../store/index-keys.ts';
import type { ReadTx } from '../../store/types.ts';
import { owningStack } from '../owners.ts';
import { containerIn, nameOf, networksOf } from '../specs/specs.ts';

/** From this level on, a resolver answers with the asker's own stack first. */
export const STACK_DNS_LEVEL = 3;

export interface ForeignName {
  /** In lower case. */
  readonly name: string;
  readonly isHostname: boolean;
  /** A deployer with a list of stacks added it. */
  readonly isDeployers: boolean;
  /** Only its own stack resolves it, and that stack's names win anyway. */
  readonly isStackLocal: boolean;
}

/** Includes nodes that are down: their containers may still run. */
export function nodesMixingStacks(tx: ReadTx): NodeRelease[] {
  return [...tx.all('node')]
    .flatMap((node) => releaseOf(node) ?? [])
    .filter(({ level }) => level < STACK_DNS_LEVEL);
}

/** '' without a hostname. */
export function hostnameOf(task: TaskSpec | undefined, service: string): string {
  return hostnamePattern(containerIn(task)?.hostname ?? '', service);
}

/** The aliases and the hostname pattern of a stored spec on one network, in lower case. */
export function namesOn(spec: ServiceSpec | undefined, networkId: string): string[] {
  return networksOf(spec)
    .filter(({ target }) => target === networkId)
    .flatMap(({ aliases }) => [...aliases, hostnameOf(spec?.task, nameOf(spec))])
    .filter(Boolean)
    .map((name) => name.toLowerCase());
}

export function deployerNamesOn(
  service: Service | undefined,
  networkId: string,
): ReadonlyMap<string, DeployerName> {
  const names = service?.deployerNames?.names.filter((one) => one.networkId === networkId) ?? [];
  return new Map(names.map((one) => [one.name, one]));
}

/** The names that services outside `stacks` on a network resolve, there or on their other networks. */
export function foreignNames(
  tx: ReadTx,
  stacks: readonly string[],
  networkId: string,
): ForeignName[] {
  const foreignOn = (id: string): Service[] =>
    tx
      .find('service', { networkId: id })
      .filter((service) => !stacks.includes(owningStack('service', service) ?? ''));
  const askersByNetwork = new Map<string, Set<string | undefined>>();
  for (const asker of foreignOn(networkId)) {
    for (const { target } of networksOf(asker.spec)) {
      const askers = askersByNetwork.get(target) ?? new Set();
      askersByNetwork.set(target, askers.add(stackOf('service', asker)));
    }
  }
  return [...askersByNetwork].flatMap(([id, askers]) => {
    // Standalone containers on an attachable network are askers without a stack.
    const hasOneAsker =
      id !== networkId && askers.size === 1 && !tx.get('network', id)?.spec?.attachable;
    return foreignOn(id).flatMap((holder) => {
      const stack = stackOf('service', holder);
      return heldNames(holder, id, hasOneAsker && stack !== undefined && askers.has(stack));
    });
  });
}

function heldNames(service: Service, networkId: string, isStackLocal: boolean): ForeignName[] {
  const { spec } = service;
  const restricted = deployerNamesOn(service, networkId);
  const hostname = hostnameOf(spec?.task, nameOf(spec));
  const aliases = networksOf(spec).flatMap((one) => (one.target === networkId ? one.aliases : []));
  const held = (name: string, isHostname: boolean): ForeignName => ({
    name,
    isHostname,
    isDeployers: restricted.has(name),
    isStackLocal: isStackLocal || restricted.get(name)?.isPrivate === true,
  });
  return [
    ...[nameOf(spec), ...aliases].map((name) => held(name.toLowerCase(), false)),
    ...(hostname ? [held(hostname, true)] : []),
  ];
}
