/** CPU, memory and devices. */
import type {
  GenericResource,
  ResourceRequirements,
} from '../../../common/docker/api-service-spec.ts';
import { isCdiName } from '../../../common/docker/devices.ts';
import type { DeviceRequest } from '../../compose/project.ts';
import { parseServiceDevice } from '../../service/devices.ts';
import type { Report } from './report.ts';
import type { ServiceScope } from './scope.ts';
import { compact, nonEmpty } from './values.ts';

/** The kernel's default CFS period, in microseconds. */
const CPU_PERIOD = 100_000;

export function convertResources(scope: ServiceScope): ResourceRequirements {
  const { service } = scope;
  const { limits, reservations } = service.deploy?.resources ?? {};
  const quota = Math.max(service.cpu_quota ?? 0, 0) / (service.cpu_period || CPU_PERIOD);
  const Limits = compact({
    NanoCPUs: nanoCpus(limits?.cpus || service.cpus || quota),
    MemoryBytes: positive(limits?.memory || service.mem_limit),
    Pids: positive(limits?.pids || service.pids_limit),
  });
  const generic = (reservations?.generic_resources ?? []).map(({ discrete_resource_spec: spec }) =>
    discrete(spec?.kind ?? '', spec?.value ?? 0),
  );
  const Reservations = compact({
    NanoCPUs: nanoCpus(reservations?.cpus),
    MemoryBytes: positive(reservations?.memory || service.mem_reservation),
    GenericResources: nonEmpty([...generic, ...deviceRequests(scope).flatMap(reservedDevices)]),
  });
  // `docker stack deploy` sends an empty object for an empty section.
  return compact({
    Limits: limits ? Limits : nonEmpty(Limits),
    Reservations: reservations ? Reservations : nonEmpty(Reservations),
    SwapBytes: swapBytes(scope, Limits.MemoryBytes),
    MemorySwappiness: service.mem_swappiness,
  });
}

/** The devices that all tasks on a node share, as `--device` values. */
export function sharedDevices(scope: ServiceScope): string[] {
  const mapped = (scope.service.devices ?? []).flatMap(({ source, target, permissions }, index) => {
    const text = isCdiName(source)
      ? source
      : [source, target || source, permissions || 'rwm'].join(':');
    return scope.report.at('devices', index).attempt(() => parseServiceDevice(text)) ?? [];
  });
  return [...mapped, ...deviceRequests(scope).flatMap(cdiDevices)];
}

type LocatedRequest = readonly [DeviceRequest, Report];

function deviceRequests({ service, report }: ServiceScope): LocatedRequest[] {
  const located = (requests: readonly DeviceRequest[] = [], at: Report) =>
    requests.map((request, index) => [request, at.at(index)] as const);
  return [
    ...located(service.gpus, report.at('gpus')),
    ...located(
      service.deploy?.resources?.reservations?.devices,
      report.at('deploy', 'resources', 'reservations', 'devices'),
    ),
  ];
}

function deviceClass({ capabilities }: DeviceRequest): string {
  return capabilities?.includes('tpu') ? 'tpu' : 'gpu';
}

function reservedDevices([request, report]: LocatedRequest): GenericResource[] {
  const count = positive(request.count);
  if (!count) return [];
  const kind = deviceClass(request);
  report.warn(`tasks wait for a node that advertises the generic resource ${kind}`);
  return [discrete(kind, count)];
}

function cdiDevices([request, report]: LocatedRequest): string[] {
  const { count = -1, device_ids: ids = count < 0 ? ['all'] : [], driver } = request;
  const kind = `${driver || 'nvidia'}.com/${deviceClass(request)}`;
  const names = ids.map((id) => (driver === 'cdi' ? id : `${kind}=${id}`));
  const invalid = names.find((name) => !isCdiName(name));
  return invalid
    ? (report.refuse(`${JSON.stringify(invalid)} is not a CDI device name`) ?? [])
    : names;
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
