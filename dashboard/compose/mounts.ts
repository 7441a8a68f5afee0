// A container's volumes, secrets and configs.

import type { ContainerSpec, FileTarget, Mount } from '../../common/api/docker/service-spec.ts';
import { STACK_LABEL } from '../../common/api/stacks/stack.ts';
import { splitPair } from '../../common/base/text.ts';
import { POLICY_LABELS as POLICY } from '../../common/data/backups/policy-labels.ts';
import { VOLUME_POLICY_LABEL, WRITERS_LABEL } from '../../common/data/volume-policy.ts';
import type { Declarations } from './declarations.ts';
import { type Labels, type Mapping, pruned, size, userLabels } from './values.ts';

const DEFAULT_FILE_MODE = 0o444;

export function mountsOf(container: ContainerSpec, declared: Declarations): Mapping {
  const { Mounts = [], Secrets = [], Configs = [] } = container;
  // The long syntax has no key for a tmpfs's mount options.
  const hasOptions = ({ TmpfsOptions }: Mount) => Boolean(TmpfsOptions?.Options?.length);
  const file = (section: 'secrets' | 'configs', name = '', target?: FileTarget) => {
    const source = declared.add(section, name, { external: true });
    const settings = pruned({
      target: target?.Name === source ? undefined : target?.Name,
      uid: target?.UID === '0' ? undefined : target?.UID,
      gid: target?.GID === '0' ? undefined : target?.GID,
      mode: target && target.Mode !== DEFAULT_FILE_MODE ? `0${target.Mode.toString(8)}` : undefined,
    });
    return Object.keys(settings).length > 0 ? { source, ...settings } : source;
  };
  return {
    volumes: Mounts.filter((mount) => !hasOptions(mount)).map((mount) => mountOf(mount, declared)),
    tmpfs: Mounts.filter(hasOptions).map(
      ({ Target, TmpfsOptions }) =>
        `${Target}:${TmpfsOptions?.Options?.map((option) => option.join('=')).join()}`,
    ),
    secrets: Secrets.map(({ SecretName, File }) => file('secrets', SecretName, File)),
    configs: Configs.map(({ ConfigName, File }) => file('configs', ConfigName, File)),
  };
}

function mountOf(mount: Mount, declared: Declarations): string | Mapping {
  const { Type, Source, Target, ReadOnly, BindOptions, VolumeOptions, TmpfsOptions } = mount;
  const isNamed = Type === 'volume' && Source;
  const source = isNamed ? declared.add('volumes', Source, volumeOf(mount)) : Source || undefined;
  const options = pruned({
    consistency: mount.Consistency,
    volume: {
      nocopy: VolumeOptions?.NoCopy || undefined,
      subpath: VolumeOptions?.Subpath || undefined,
      labels: isNamed ? undefined : userLabels(VolumeOptions?.Labels),
    },
    bind: BindOptions && {
      propagation: BindOptions.Propagation,
      create_host_path: BindOptions.CreateMountpoint ? undefined : false,
      recursive: recursionOf(BindOptions),
    },
    tmpfs: { size: size(TmpfsOptions?.SizeBytes), mode: TmpfsOptions?.Mode },
  });
  // The short syntax of a bind mount creates its source.
  const isShort = isNamed || BindOptions?.CreateMountpoint;
  if (isShort && Object.keys(options).length === 0 && !`${source}${Target}`.includes(':'))
    return `${source}:${Target}${ReadOnly ? ':ro' : ''}`;
  return { type: Type, source, target: Target, read_only: ReadOnly || undefined, ...options };
}

function recursionOf(options: NonNullable<Mount['BindOptions']>): string | undefined {
  if (options.NonRecursive) return 'disabled';
  if (options.ReadOnlyNonRecursive) return 'writable';
  return options.ReadOnlyForceRecursive ? 'readonly' : undefined;
}

function volumeOf({ VolumeOptions: { Labels = {}, DriverConfig } = {} }: Mount): Mapping {
  return {
    external: Labels[STACK_LABEL] ? undefined : true,
    driver: DriverConfig?.Name || undefined,
    driver_opts: DriverConfig?.Options,
    labels: userLabels(Labels, [VOLUME_POLICY_LABEL, WRITERS_LABEL, ...Object.values(POLICY)]),
    'x-swarm': { policy: Labels[VOLUME_POLICY_LABEL] },
    ...policiesOf(Labels),
  };
}

function policiesOf(labels: Labels): Mapping {
  const keep = labels[POLICY.keep]?.split(',').map(splitPair);
  return {
    'x-writers': labels[WRITERS_LABEL],
    'x-standby': { every: labels[POLICY.standby] },
    'x-backup': {
      target: labels[POLICY.backup],
      schedule: labels[POLICY.schedule],
      timezone: labels[POLICY.timezone],
      keep: keep && Object.fromEntries(keep.map(([unit, count]) => [unit, Number(count)])),
    },
    'x-snapshot': {
      max_pause: labels[POLICY.maxPause],
      before: commandOf(labels[POLICY.before]),
      after: commandOf(labels[POLICY.after]),
      timeout: labels[POLICY.timeout],
      may_shrink: labels[POLICY.mayShrink],
    },
  };
}

/** A hook's label is a JSON list, a shell command, or hidden. */
function commandOf(label: string | undefined): unknown {
  try {
    return label?.startsWith('[') ? JSON.parse(label) : label;
  } catch {
    return label;
  }
}
