import type { StackLimitsObject } from '../../../common/api/stacks/limits.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { formatPortRange, inRanges, type PortRange } from '../../../common/net/port-ranges.ts';
import type { StackUse } from '../../../proto/gen/swarm/stack_limits.ts';
import { owningStack } from '../../model/owners.ts';
import { routesOf } from '../../model/routes/hosts.ts';
import { nameOf } from '../../model/specs/specs.ts';
import { inDomains } from '../../model/stack-limits/domains.ts';
import { allowedUse, currentUse, formatAmount } from '../../model/stack-limits/headroom.ts';
import { publishedRanges } from '../../model/stack-limits/port-ranges.ts';
import { DIMENSIONS, ownedServices } from '../../model/stack-limits/use.ts';
import type { ReadTx } from '../../store/types.ts';

const NAMES_MAX = 5;

/** A stack's limits and use, and what is stored although the limits would refuse it. */
export function limitsReport(tx: ReadTx, stack: string): StackLimitsObject {
  const { replicas, nanoCpus, memoryBytes, ports, domains } =
    tx.get('stackLimits', stack)?.spec ?? {};
  const services = ownedServices(tx, stack);
  const use = currentUse(tx, services);
  const hosts = [
    ...new Set(services.flatMap(({ spec }) => routesOf(spec).map(({ host }) => host))),
  ].sort();
  return {
    Stack: stack,
    Limits: {
      Replicas: replicas,
      NanoCPUs: nanoCpus,
      MemoryBytes: memoryBytes,
      Ports: ports?.ranges.map(formatPortRange),
      Domains: domains?.names,
    },
    Use: {
      Replicas: use.replicas,
      NanoCPUs: use.nanoCpus,
      MemoryBytes: use.memoryBytes,
      Ports: publishedRanges(services).map(formatPortRange),
      Domains: hosts,
    },
    Warnings: [
      ...useWarnings(tx, stack, use),
      ...(ports ? portWarnings(tx, stack, ports.ranges) : []),
      ...(domains ? domainWarnings(stack, domains.names, hosts) : []),
    ],
  };
}

function useWarnings(tx: ReadTx, stack: string, use: StackUse): string[] {
  const allowed = allowedUse(tx, stack);
  return DIMENSIONS.filter((key) => allowed && use[key] > allowed[key]).map(
    (key) =>
      `stack ${stack} is over its limits with ${formatAmount(key, use)}: nothing is stopped, but this amount cannot grow`,
  );
}

function portWarnings(tx: ReadTx, stack: string, ranges: readonly PortRange[]): string[] {
  const outside: string[] = [];
  const foreign: string[] = [];
  for (const service of tx.all('service')) {
    const isOwn = owningStack('service', service) === stack;
    if (
      service.endpoint?.ports.some(({ publishedPort }) => inRanges(ranges, publishedPort) !== isOwn)
    )
      (isOwn ? outside : foreign).push(nameOf(service.spec));
  }
  const overlaps = (other: PortRange) =>
    ranges.some(({ first, last }) => first <= other.last && other.first <= last);
  const sharing = [...tx.all('stackLimits')]
    .filter(({ id, spec }) => id !== stack && spec?.ports?.ranges.some(overlaps))
    .map(({ id }) => id);
  return [
    ...warning(`services of stack ${stack} keep ports outside its ranges`, outside),
    ...warning(`other services keep ports in the ranges of stack ${stack}`, foreign),
    ...warning(`stack ${stack} shares port ranges with other stacks`, sharing),
  ];
}

function domainWarnings(
  stack: string,
  domains: readonly string[],
  hosts: readonly string[],
): string[] {
  const outside = hosts.filter((host) => !inDomains(domains, host));
  return warning(`services of stack ${stack} keep hosts outside its domains`, outside);
}

function warning(text: string, names: readonly string[]): string[] {
  return names.length > 0 ? [`${text}: ${truncatedList(names.toSorted(), NAMES_MAX)}`] : [];
}
