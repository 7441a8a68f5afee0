// The allow-list of a container spec.

import { hostOptions, optionValues } from '../../../common/docker/service-option-labels.ts';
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
import { each, fields, harmless, keysAmong, type Rule, refusedIf } from './rules.ts';
import { volumeViolations } from './volumes.ts';

/** Those of the IPC and network namespaces. */
const NAMESPACED_SYSCTL = /^(kernel\.(msg\w+|sem|shm\w+)|(fs\.mqueue|net)(\.[\w-]+)+)$/;
/** These let a process take CPU time from the node's daemons. */
const SCHEDULING_ULIMITS = ['nice', 'rtprio'];

const privileges = fields<Privileges>({
  credentialSpec: refusedIf((spec) => spec?.source, 'it has a credential spec'),
  selinuxContext: refusedIf(
    (selinux) => Object.values(selinux ?? {}).some(Boolean),
    'it has SELinux options',
  ),
  seccomp: refusedIf((seccomp) => seccomp?.mode, 'it replaces the seccomp profile'),
  apparmor: refusedIf((apparmor) => apparmor?.mode, 'it disables AppArmor'),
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

const mount: Rule<Mount> = function* (value, context) {
  const { type, source, readonly } = value;
  if (type === MountType.VOLUME) yield* volumeViolations(source, context);
  else if (type !== MountType.TMPFS) {
    yield `it mounts the host path ${source}${readonly ? ' read-only' : ''}`;
  }
  yield* mountFields(value, context);
};

export const containerViolations = fields<ContainerSpec>({
  image: harmless,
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
  // An option is judged by its label, whether it is enabled or not.
  enabledOptions: harmless,
  *labels(labels, context) {
    yield* labelViolations('container', labels, context);
    for (const name of hostOptions(labels)) {
      yield `it has the option ${name}=${optionValues(labels, name).join()}`;
    }
  },
  privileges,
  mounts: each(mount),
  secrets: each(({ secretId, secretName }, context) =>
    fileViolations(context, 'secret', secretId, secretName),
  ),
  configs: each(({ configId, configName }, context) =>
    fileViolations(context, 'config', configId, configName),
  ),
  sysctls: keysAmong(NAMESPACED_SYSCTL, 'sysctl'),
  capabilityAdd: each((name) => [`it adds the capability ${name}`]),
  ulimits: each(({ name }) =>
    SCHEDULING_ULIMITS.includes(name.toLowerCase()) ? [`it sets the ulimit ${name}`] : [],
  ),
  oomScoreAdj: refusedIf((score) => score < 0, 'it lowers its OOM score'),
});
