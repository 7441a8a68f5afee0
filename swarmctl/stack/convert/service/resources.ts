import type {
  GenericResource,
  ResourceRequirements,
} from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';
import type { ServiceScope } from '../scope.ts';
import { nonEmpty } from '../values.ts';

export function convertResources(scope: ServiceScope): ResourceRequirements {
  const { service } = scope;
  const { limits, reservations } = service.deploy?.resources ?? {};
  const Limits = compact({
    NanoCPUs: nanoCpus(limits?.cpus || service.cpus),
    MemoryBytes: positive(limits?.memory || service.mem_limit),
    Pids: positive(limits?.pids || service.pids_limit),
  });
  const generic = (reservations?.generic_resources ?? []).map(({ discrete_resource_spec: spec }) =>
    discrete(spec?.kind ?? '', spec?.value ?? 0),
  );
  const Reservations = compact({
    NanoCPUs: nanoCpus(reservations?.cpus),
    MemoryBytes: positive(reservations?.memory || service.mem_reservation),
    GenericResources: nonEmpty(generic),
  });
  // `docker stack deploy` sends an empty object for an empty section.
  return compact({
    Limits: limits ? Limits : nonEmpty(Limits),
    Reservations: reservations ? Reservations : nonEmpty(Reservations),
    SwapBytes: swapBytes(scope, Limits.MemoryBytes),
    MemorySwappiness: service.mem_swappiness,
  });
}

/** `memswap_limit` counts memory and swap together. */
function swapBytes(
  { service, report }: ServiceScope,
  memory: number | undefined,
): number | undefined {
  const total = service.memswap_limit;
  if (!total) return undefined;
  if (total < 0) return -1;
  if (memory && total >= memory) return total - memory;
  return report
    .at('memswap_limit')
    .refuse('includes the memory, so it requires a memory limit that is not larger');
}

function discrete(Kind: string, Value: number): GenericResource {
  return { DiscreteResourceSpec: { Kind, Value } };
}

function nanoCpus(cpus = 0): number | undefined {
  return positive(Math.round(cpus * 1e9));
}

function positive(value = 0): number | undefined {
  return value > 0 ? value : undefined;
}
