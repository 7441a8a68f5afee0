import { append, groupBy } from '../../common/base/group-by.ts';
import { isShortName } from '../../common/workloads/service-names.ts';
import type { ServiceNames, StackNames } from '../../proto/gen/swarm/dns.ts';
import type { Service } from '../../proto/gen/swarm/objects.ts';
import type { NetworkAttachmentConfig, ServiceSpec } from '../../proto/gen/swarm/specs.ts';
import { Stack_State as State } from '../../proto/gen/swarm/stacks.ts';
import { dependencyEdges } from '../model/dependencies.ts';
import { deployerNamesOn, hostnameOf } from '../model/networks/dns-names.ts';
import { findNetwork } from '../model/networks/networks.ts';
import { nameOf, networksOf } from '../model/specs/specs.ts';
import { contentOf, findStack } from '../model/specs/stack-content.ts';
import { stackOf } from '../store/index-keys.ts';
import type { ReadTx } from '../store/types.ts';

/** The DNS names of a stack's services, and of those that its rollout has yet to write. */
export function declaredNames(tx: ReadTx, stack: string): StackNames {
  const services = tx.find('service', { stack });
  const ownNetworks = ownNetworksByAlias(tx, stack, services);
  const sharedBy = (service: Service) => (attachment: NetworkAttachmentConfig) => {
    const restricted = deployerNamesOn(service, attachment.target);
    return aliasesOf(attachment).filter(
      (alias) =>
        !isShortName(alias, nameOf(service.spec), stack) &&
        !restricted.has(alias) &&
        // An alias that is also on another of the stack's own networks is meant for the stack itself.
        (ownNetworks.get(alias) ?? []).every((id) => id === attachment.target),
    );
  };
  const edges = groupBy(dependencyEdges(tx, stack), ({ from }) => from);
  const withDependencies = (names: ServiceNames): ServiceNames => {
    const services = edges.get(names.name)?.map(({ to }) => to);
    return services ? { ...names, startsAfter: { services } } : names;
  };
  const all = [
    ...services.map((service) => serviceNames(tx, service.spec, sharedBy(service))),
    ...plannedSpecs(tx, stack).map((spec) => serviceNames(tx, spec, () => [])),
  ].map(withDependencies);
  // Sorted and without repetition, so that most writes of a rollout change nothing.
  const unique = new Map(all.map((names) => [JSON.stringify(names), names]));
  return { stack, services: [...unique.keys()].sort().flatMap((key) => unique.get(key) ?? []) };
}

/** Also of a failed rollout or a removal, whose remaining tasks still ask for the missing services. */
function plannedSpecs(tx: ReadTx, name: string): ServiceSpec[] {
  const stack = findStack(tx, name);
  if (!stack || stack.state === State.DEPLOYED || stack.state === State.ROLLED_BACK) return [];
  return contentOf(tx, stack.revisions.at(-1))
    .entries.flatMap(({ service }) => service?.spec ?? [])
    .filter((spec) =>
      tx.find('service', { name: nameOf(spec) }).every((one) => stackOf('service', one) === name),
    );
}

function serviceNames(
  tx: ReadTx,
  spec: ServiceSpec | undefined,
  sharedOn: (attachment: NetworkAttachmentConfig) => string[],
): ServiceNames {
  const networks = networksOf(spec).map((attachment) => ({
    network: nameOf(findNetwork(tx, attachment.target)?.spec) || attachment.target,
    aliases: aliasesOf(attachment),
    shared: sharedOn(attachment),
  }));
  return { name: nameOf(spec), hostname: hostnameOf(spec?.task, nameOf(spec)), networks };
}

function ownNetworksByAlias(
  tx: ReadTx,
  stack: string,
  services: readonly Service[],
): Map<string, string[]> {
  const own = new Set(tx.find('network', { stack }).map(({ id }) => id));
  const byAlias = new Map<string, string[]>();
  for (const attachment of services.flatMap(({ spec }) => networksOf(spec))) {
    if (!own.has(attachment.target)) continue;
    for (const alias of aliasesOf(attachment)) {
      if (!byAlias.get(alias)?.includes(attachment.target))
        append(byAlias, alias, attachment.target);
    }
  }
  return byAlias;
}

function aliasesOf({ aliases }: NetworkAttachmentConfig): string[] {
  return aliases.map((alias) => alias.toLowerCase());
}
