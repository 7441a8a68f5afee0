/**
 * The resolved model loses details that `docker stack deploy` sends as they are written, and its
 * versions sort differently. Any such difference would restart the tasks of an adopted service.
 */
import { posix } from 'node:path';
import type {
  EndpointPort,
  Mount,
  SecretReference,
  ServiceSpec,
} from '../../../../common/api/docker/service-spec.ts';
import { compact } from '../../../../common/base/compact.ts';

/** Keeps the deployed form of each setting that means the same as the wanted one. */
export function keepEquivalents(spec: ServiceSpec, deployed: ServiceSpec | undefined): ServiceSpec {
  const wanted = spec.TaskTemplate.ContainerSpec;
  const current = deployed?.TaskTemplate.ContainerSpec;
  if (!wanted || !current) return spec;
  const ContainerSpec = compact({
    ...wanted,
    Hosts: keepOrder(wanted.Hosts, current.Hosts, (line) => line),
    Mounts: wanted.Mounts && keepMounts(wanted.Mounts, current.Mounts ?? []),
    Secrets: wanted.Secrets && keepSecretTargets(wanted.Secrets, current.Secrets ?? []),
  });
  const Ports = keepOrder(spec.EndpointSpec?.Ports, deployed.EndpointSpec?.Ports, portIdentity);
  return {
    ...spec,
    TaskTemplate: { ...spec.TaskTemplate, ContainerSpec },
    EndpointSpec: compact({ ...spec.EndpointSpec, Ports }),
  };
}

function keepOrder<T>(
  wanted: readonly T[] | undefined,
  current: readonly T[] = [],
  identity: (item: T) => string,
): readonly T[] | undefined {
  const positions = new Map(current.map((item, index) => [identity(item), index]));
  const position = (item: T) => positions.get(identity(item)) ?? positions.size;
  return wanted?.toSorted((a, b) => position(a) - position(b));
}

function portIdentity({ PublishedPort = 0, TargetPort, Protocol }: EndpointPort): string {
  return `${PublishedPort}:${TargetPort}/${Protocol}`;
}

/** Keeps trailing slashes. A deployed bind source exists already, so it need not be created. */
function keepMounts(wanted: readonly Mount[], current: readonly Mount[]): Mount[] {
  const identity = ({ Type, Source = '', Target = '' }: Mount) =>
    JSON.stringify([Type, posix.resolve('/', Source), posix.resolve('/', Target)]);
  const byIdentity = new Map(current.map((mount) => [identity(mount), mount]));
  // The order of mounts has no effect.
  const isReordered = wanted.every((mount) => byIdentity.has(identity(mount)));
  const ordered = (isReordered && keepOrder(wanted, current, identity)) || wanted;
  return ordered.map((mount) => {
    const old = byIdentity.get(identity(mount));
    if (!old) return mount;
    const { CreateMountpoint, ...others } = mount.BindOptions ?? {};
    const isPlain = Object.keys(others).length === 0 && !old.BindOptions;
    const BindOptions = old.BindOptions?.CreateMountpoint
      ? mount.BindOptions
      : isPlain
        ? undefined
        : others;
    return compact({ ...mount, Source: old.Source, Target: old.Target, BindOptions });
  });
}

function keepSecretTargets(
  wanted: readonly SecretReference[],
  current: readonly SecretReference[],
): SecretReference[] {
  const path = (name = '') => posix.resolve('/run/secrets', name);
  const names = new Map(current.map(({ File }) => [path(File?.Name), File?.Name]));
  return wanted.map(({ File, ...secret }) => ({
    ...secret,
    File: File && { ...File, Name: names.get(path(File.Name)) ?? File.Name },
  }));
}
