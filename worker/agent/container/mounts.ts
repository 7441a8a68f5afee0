import { SwarmError } from '../../../common/base/errors.ts';
import { withoutPolicyLabels } from '../../../common/data/backups/policy-labels.ts';
import {
  isTmpfsOption,
  tmpfsOptionPairs,
} from '../../../common/docker/containers/tmpfs-options.ts';
import { expandTemplate, type TemplateScope } from '../../../common/workloads/tasks/template.ts';
import {
  type Mount,
  Mount_MountType as MountType,
  BindOptions_MountPropagation as Propagation,
} from '../../../proto/gen/swarm/specs.ts';
import type { MountConfig } from '../../engine/types.ts';

/** A mount as the engine takes it, its placeholders expanded. */
export function mountConfig(mount: Mount, scope: TemplateScope): MountConfig {
  const source = expandTemplate(mount.source, scope);
  const config: MountConfig = {
    Type: engineType(mount),
    ...(source ? { Source: source } : {}),
    Target: expandTemplate(mount.target, scope),
    ReadOnly: mount.readonly,
  };
  // A service may have options of another type of mount, which say nothing.
  const { bindOptions: bind, tmpfsOptions: tmpfs, volumeOptions: volume } = mount;
  if (bind && config.Type === 'bind') config.BindOptions = bindOptions(bind);
  if (volume && config.Type === 'volume') config.VolumeOptions = volumeOptions(volume, scope);
  if (tmpfs && config.Type === 'tmpfs') config.TmpfsOptions = tmpfsOptions(tmpfs);
  return config;
}

function tmpfsOptions({
  mode,
  options,
  sizeBytes,
}: NonNullable<Mount['tmpfsOptions']>): MountConfig['TmpfsOptions'] {
  // Earlier releases stored any option and ignored it; such a service must keep running.
  const known = tmpfsOptionPairs(options.split(',').filter(isTmpfsOption).join(','));
  return {
    ...(sizeBytes ? { SizeBytes: sizeBytes } : {}),
    ...(mode ? { Mode: mode } : {}),
    ...(known.length > 0 ? { Options: known } : {}),
  };
}

function engineType(mount: Mount): MountConfig['Type'] {
  switch (mount.type) {
    case MountType.BIND:
      return 'bind';
    case MountType.VOLUME:
      return 'volume';
    case MountType.TMPFS:
      return 'tmpfs';
    default: {
      const name = MountType[mount.type]?.toLowerCase() ?? mount.type;
      throw new SwarmError(
        'SWM_NOT_IMPLEMENTED',
        `mount ${mount.target} has type ${name}; this node supports only bind, volume and tmpfs`,
      );
    }
  }
}

function bindOptions(options: NonNullable<Mount['bindOptions']>): MountConfig['BindOptions'] {
  const { propagation, nonrecursive, createmountpoint } = options;
  return {
    ReadOnlyNonRecursive: options.readonlynonrecursive,
    ReadOnlyForceRecursive: options.readonlyforcerecursive,
    Propagation: (Propagation[propagation] ?? 'RPRIVATE').toLowerCase(),
    NonRecursive: nonrecursive,
    CreateMountpoint: createmountpoint,
  };
}

function volumeOptions(
  options: NonNullable<Mount['volumeOptions']>,
  scope: TemplateScope,
): MountConfig['VolumeOptions'] {
  const { nocopy, labels, driverConfig, subpath } = options;
  return {
    NoCopy: nocopy,
    // Policies change while the volume and the task stay, so only the managers keep them.
    Labels: expandValues(withoutPolicyLabels(labels), scope),
    ...(driverConfig && {
      DriverConfig: { Name: driverConfig.name, Options: expandValues(driverConfig.options, scope) },
    }),
    ...(subpath ? { Subpath: subpath } : {}),
  };
}

function expandValues(
  values: Readonly<Record<string, string>>,
  scope: TemplateScope,
): Record<string, string> {
  return Object.fromEntries(
    Object.entries(values).map(([key, value]) => [
      key,
      expandTemplate(value, scope, `the value of ${key}`),
    ]),
  );
}
