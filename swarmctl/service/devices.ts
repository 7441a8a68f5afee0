import { InvalidArgumentError } from 'commander';
import type { TaskTemplate } from '../../common/docker/api-types.ts';
import { DEVICES_LABEL, deviceSource, devicesIn } from '../../common/docker/devices.ts';
import { CliError } from '../cli-error.ts';
import { parseDevice } from '../options/devices.ts';
import { changeKeyed } from './list-changes.ts';

export interface GenericResource {
  readonly DiscreteResourceSpec: { readonly Kind: string; readonly Value: number };
}

/** `--generic-resource KIND=COUNT` */
export function parseGenericResource(text: string): GenericResource {
  const [, Kind, count] = /^([^=\s]+)=(\d+)$/.exec(text) ?? [];
  if (Kind) return { DiscreteResourceSpec: { Kind, Value: Number(count) } };
  throw new InvalidArgumentError(`"${text}": use KIND=COUNT, such as gpu=1.`);
}

export function parseServiceDevice(text: string): string {
  if (!text.includes(',')) return parseDevice(text);
  throw new InvalidArgumentError(`"${text}": a service's device cannot contain a comma.`);
}

/** Container labels with devices added and removed. A device replaces one of the same source. */
export function changeDevices(
  labels: Record<string, string>,
  added: readonly string[],
  removed: readonly string[] = [],
): Record<string, string> {
  if (added.length + removed.length === 0) return labels;
  const before = devicesIn(labels);
  const absent = removed.find((text) => !before.map(deviceSource).includes(deviceSource(text)));
  if (absent) throw new CliError(`the service has no device ${absent}`);
  const replaced = [...added, ...removed].map(deviceSource);
  const devices = [...before.filter((text) => !replaced.includes(deviceSource(text))), ...added];
  const { [DEVICES_LABEL]: _, ...others } = labels;
  return devices.length > 0 ? { ...others, [DEVICES_LABEL]: devices.join(',') } : others;
}

/** A task's resources with generic reservations added, and removed by kind. */
export function changeGenericResources(
  resources: TaskTemplate['Resources'],
  added: readonly GenericResource[],
  removed: readonly string[] = [],
): Pick<TaskTemplate, 'Resources'> {
  if (added.length + removed.length === 0) return {};
  const GenericResources = changeKeyed(
    resources?.Reservations?.GenericResources,
    added,
    removed,
    (resource) => resource.DiscreteResourceSpec?.Kind ?? '',
  );
  return {
    Resources: { ...resources, Reservations: { ...resources?.Reservations, GenericResources } },
  };
}
