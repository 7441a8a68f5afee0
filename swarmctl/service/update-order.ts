import type {
  EndpointSpec,
  Mount,
  ServiceSpec,
  TaskTemplate,
} from '../../common/api/docker/service-spec.ts';
import { compact } from '../../common/base/compact.ts';
import { declaresManyWriters } from '../../common/data/volume-policy.ts';
import { optionsIn } from '../../common/workloads/options/labels.ts';
import { hasRoutes } from '../output/objects/routes.ts';
import { hasManyWriters } from './support.ts';

type Order = string | undefined;

/**
 * The managers update a routed service start-first while it has no update settings. This keeps that
 * default when a flag such as `--update-delay` creates them, or a volume gets many writers, and ends it when
 * tasks may no longer overlap.
 */
export function withRoutedOrder(
  before: ServiceSpec,
  spec: ServiceSpec,
  flags: { readonly updateOrder?: Order; readonly rollbackOrder?: Order },
): ServiceSpec {
  if (!hasRoutes(spec)) return spec;
  const [overlapped, overlaps] = [before, spec].map((one) =>
    mayOverlap(one.TaskTemplate, one.EndpointSpec),
  );
  const ordered = (
    key: 'UpdateConfig' | 'RollbackConfig',
    given: Order,
    wanted = 'start-first',
  ) => {
    const config = spec[key];
    if (!config || given) return config;
    if (overlapped && !overlaps) return { ...config, Order: 'stop-first' };
    const isNew = !before[key] || (!overlapped && hasManyWriters(spec));
    return overlaps && isNew ? { ...config, Order: wanted } : config;
  };
  const UpdateConfig = ordered('UpdateConfig', flags.updateOrder);
  const RollbackConfig = ordered('RollbackConfig', flags.rollbackOrder, UpdateConfig?.Order);
  return { ...spec, ...compact({ UpdateConfig, RollbackConfig }) };
}

/** Whether an old and a new task can run side by side: they share no one-writer files, node ports or devices. */
export function mayOverlap(
  { ContainerSpec, Networks, Resources, Sidecars = [] }: TaskTemplate,
  endpoint: EndpointSpec = {},
): boolean {
  return !(
    !Sidecars.every((sidecar) => mayOverlap(sidecar)) ||
    ContainerSpec?.Mounts?.some(isSharedAndWritable) ||
    endpoint.Ports?.some(({ PublishMode }) => PublishMode === 'host') ||
    Networks?.some(({ Target }) => Target === 'host') ||
    optionsIn(ContainerSpec?.Labels ?? {}).some((name) => name === 'device' || name === 'gpus') ||
    Resources?.Reservations?.GenericResources
  );
}

/** Anonymous and image volumes are left to the managers, which stop the old task first if a slot keeps any. */
function isSharedAndWritable({ Source, ReadOnly, VolumeOptions }: Mount): boolean {
  return Boolean(Source) && !ReadOnly && !declaresManyWriters(VolumeOptions?.Labels);
}
