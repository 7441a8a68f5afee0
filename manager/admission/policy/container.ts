// The allow-list of a container spec.

import { uploadOwner } from '../../../common/docker/images/uploaded-images.ts';
import type { LabelledKind } from '../../../common/workloads/labels/table.ts';
import { HOOK_PHASES } from '../../../common/workloads/options/hooks.ts';
import { hostOptions, optionValues } from '../../../common/workloads/options/labels.ts';
import {
  type ContainerSpec,
  type Mount,
  Mount_MountType as MountType,
  type Privileges,
  type VolumeOptions,
} from '../../../proto/gen/swarm/specs.ts';
import type { Driver } from '../../../proto/gen/swarm/types.ts';
import { labelViolations } from './labels.ts';
import { fileViolations } from './ownership.ts';
import {
  asPrivilege,
  each,
  fields,
  harmless,
  keysAmong,
  type Privilege,
  privilege,
  privilegedIf,
  type Rule,
} from './rules.ts';
import { type Context, type Labels, owns } from './scope.ts';
import { volumeViolations } from './volumes.ts';

/** The name is enough: nodes refuse an uploaded image under any other (`checkImageOwner`). */
const imageViolations: Rule<string> = (image, context) => {
  const owner = uploadOwner(image);
  if (owner === undefined || owns(context, owner)) return [];
  return [privilege('image', image, `its image was uploaded for stack ${owner}`)];
};

/** Those of the IPC and network namespaces. */
const NAMESPACED_SYSCTL = /^(kernel\.(msg\w+|sem|shm\w+)|(fs\.mqueue|net)(\.[\w-]+)+)$/;
/** These let a process take CPU time from the node's daemons. */
const SCHEDULING_ULIMITS = ['nice', 'rtprio'];

const privileges = fields<Privileges>({
  credentialSpec: privilegedIf(
    (spec) => spec?.source,
    'credential spec',
    'it has a credential spec',
  ),
  selinuxContext: privilegedIf(
    (selinux) => Object.values(selinux ?? {}).some(Boolean),
    'SELinux options',
    'it has SELinux options',
  ),
  seccomp: privilegedIf(
    (seccomp) => seccomp?.mode,
    'seccomp profile',
    'it replaces the seccomp profile',
  ),
  apparmor: privilegedIf((apparmor) => apparmor?.mode, 'AppArmor profile', 'it disables AppArmor'),
  noNewPrivileges: harmless,
});

const mountFields = fields<Mount>({
  // `mount` judges these two together.
  type: harmless,
  source: harmless,
  target: harmless,
  readonly: harmless,
  consistency: harmless,
  bindOptions: harmless,
  tmpfsOptions: harmless,
  volumeOptions: fields<VolumeOptions>({
    nocopy: harmless,
    subpath: harmless,
    labels: (labels, context) => labelViolations('volume', labels, context),
    driverConfig: fields<Driver>({
      name: (name) => (['', 'local'].includes(name) ? [] : [`it uses the volume driver ${name}`]),
      // The local driver passes them to mount(2): binds, devices, NFS.
      options: keysAmong(/^$/, 'volume driver option'),
    }),
  }),
});

/** A mount is one privilege: a driver option means something else beside other options, or on another volume. */
const mount: Rule<Mount> = function* (value, context) {
  const { type, source, readonly: readOnly, bindOptions, volumeOptions } = value;
  if (type === MountType.VOLUME || type === MountType.TMPFS) {
    const { subpath = '', driverConfig, labels = {} } = volumeOptions ?? {};
    const driver = [driverConfig?.name || 'local', driverConfig?.options];
    const volume = { capability: 'volume', value: [type, source, subpath, driver], readOnly };
    if (type === MountType.VOLUME) yield* asPrivilege(volume, volumeViolations(value, context));
    yield* asPrivilege({ ...volume, value: [volume.value, labels] }, mountFields(value, context));
    return;
  }
  const path = { capability: 'host path', value: [type, source, bindOptions], readOnly };
  const message = `it mounts the host path ${source}${readOnly ? ' read-only' : ''}`;
  yield* asPrivilege(path, [message, ...mountFields(value, context)]);
};

const containerFields = fields<ContainerSpec>({
  image: imageViolations,
  command: harmless,
  args: harmless,
  // It is also a DNS name, which `attachmentViolations` judges.
  hostname: harmless,
  // Templates see only the task's own service, node, secrets and configs.
  env: harmless,
  dir: harmless,
  user: harmless,
  groups: harmless,
  init: harmless,
  tty: harmless,
  openStdin: harmless,
  readOnly: harmless,
  stopSignal: harmless,
  stopGracePeriod: harmless,
  pullOptions: harmless,
  hosts: harmless,
  dnsConfig: harmless,
  healthcheck: harmless,
  isolation: harmless,
  pidsLimit: harmless,
  capabilityDrop: harmless,
  // `containerViolations` judges these together with other fields.
  enabledOptions: harmless,
  capabilityAdd: harmless,
  labels: (labels, context) => labelPrivileges('container', labels, context),
  privileges,
  mounts: each(mount),
  secrets: each(({ secretId, secretName }, context) =>
    asPrivilege(
      { capability: 'secret', value: secretName },
      fileViolations(context, 'secret', secretId, secretName),
    ),
  ),
  configs: each(({ configId, configName }, context) =>
    asPrivilege(
      { capability: 'config', value: configName },
      fileViolations(context, 'config', configId, configName),
    ),
  ),
  sysctls: keysAmong(NAMESPACED_SYSCTL, 'sysctl'),
  ulimits: each(({ name, soft, hard }) =>
    SCHEDULING_ULIMITS.includes(name.toLowerCase())
      ? [privilege('ulimit', [name, `${soft}:${hard}`], `it sets the ulimit ${name}`)]
      : [],
  ),
  oomScoreAdj: privilegedIf((score) => score < 0, 'OOM score', 'it lowers its OOM score'),
});

export const containerViolations: Rule<ContainerSpec> = function* (container, context) {
  const { labels, enabledOptions, capabilityAdd, capabilityDrop } = container;
  for (const name of hostOptions(labels)) {
    // A label that an older release stored has no effect, and so does not grant the enabled option.
    const isEnabled = enabledOptions.includes(name);
    const isHook = HOOK_PHASES.some((phase) => phase === name);
    for (const value of optionValues(labels, name)) {
      const what = isHook ? `a privileged ${name} hook` : `the option ${name}=${value}`;
      yield privilege('option', [name, value, isEnabled], `it has ${what}`);
    }
  }
  for (const name of capabilityAdd) {
    const added = capabilityName(name);
    const dropped = added === 'ALL' ? capabilityDrop.map(capabilityName).sort() : [];
    yield privilege('capability', [added, dropped], `it adds the capability ${name}`);
  }
  yield* containerFields(container, context);
};

export function* labelPrivileges(
  kind: LabelledKind,
  labels: Labels,
  context: Context,
  stored?: Labels,
): Iterable<Privilege> {
  for (const [key, value] of Object.entries(labels)) {
    const reasons = labelViolations(kind, { [key]: value }, context, stored);
    yield* asPrivilege({ capability: `${kind} label`, value: [key, value] }, reasons);
  }
}

function capabilityName(name: string): string {
  return name.toUpperCase().replace(/^CAP_/, '');
}
