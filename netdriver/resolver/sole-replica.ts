// While a service of one replica has no ready task, its names resolve to the task that asks. Otherwise a
// health check that calls the service would never pass.

import { isShortName } from '../../common/workloads/service-names.ts';
import type { StackNames } from '../../proto/gen/swarm/dns.ts';
import { withoutNetwork } from './answer.ts';
import { addressTable, type NameTable } from './name-table.ts';
import { FULL_NAMES, type NetworkTable, type Selection } from './selections.ts';

/** The asking task on one overlay. */
export interface SoleReplica {
  readonly ip: string;
  readonly service: string;
  readonly aliases: readonly string[];
}

interface Query {
  /** In lower case. */
  readonly name: string;
  readonly selection: Selection;
  readonly stack: StackNames | undefined;
}

/** The table that answers with the task's own address; undefined if the usual answer applies. */
export function selfTable(
  network: NetworkTable,
  { ip, service, aliases }: SoleReplica,
  { name, selection, stack }: Query,
): NameTable | undefined {
  const own = [service, ...(selection === FULL_NAMES ? [] : aliases)]
    .map((one) => one.toLowerCase())
    .find((one) => one === name || one === withoutNetwork(name, network));
  if (!own || (stack && isGroupAlias(own, service, stack))) return undefined;
  // In a stack, a ready namesake from another stack must not answer in the task's place.
  const isReady = stack
    ? network.select(FULL_NAMES).ready.has(service.toLowerCase())
    : network.select(selection).ready.has(own);
  return isReady ? undefined : addressTable(network, [[own, [ip]]]);
}

/** Services that share an alias are like replicas: they may find their peers by it. */
function isGroupAlias(alias: string, service: string, { stack, services }: StackNames): boolean {
  if (alias === service.toLowerCase() || isShortName(alias, service, stack)) return false;
  return services.some(
    ({ name, networks }) =>
      name !== service && networks.some(({ aliases }) => aliases.includes(alias)),
  );
}
