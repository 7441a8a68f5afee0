import { invalid } from '../../../common/base/errors.ts';
import {
  checkDns,
  checkExtraHost,
  checkHostname,
  checkSysctls,
} from '../../../common/docker/containers/names.ts';
import { parseSeccompProfile } from '../../../common/docker/containers/seccomp-parser.ts';
import { isTmpfsOption } from '../../../common/docker/containers/tmpfs-options.ts';
import { isReference } from '../../../common/docker/images/reference.ts';
import { RESPONSE_TIMEOUT_LABEL } from '../../../common/edge/routes/response-timeout.ts';
import { CRON_LABELS } from '../../../common/formats/cron/labels.ts';
import { durationMs } from '../../../common/formats/duration.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { LISTEN_TIMEOUT_LABEL } from '../../../common/workloads/labels/listen-timeout.ts';
import { REBALANCE_LABEL } from '../../../common/workloads/labels/rebalance-label.ts';
import { INCLUDE_UNREADY_LABEL } from '../../../common/workloads/labels/unready-tasks.ts';
import type { Duration } from '../../../proto/gen/google/protobuf/duration.ts';
import {
  type ConfigReference,
  type ContainerSpec,
  type HealthConfig,
  ContainerSpec_Isolation as Isolation,
  type Mount,
  Mount_MountType,
  SeccompOpts_SeccompMode as SeccompMode,
  type SecretReference,
  type Ulimit,
} from '../../../proto/gen/swarm/specs.ts';
import { negative } from '../field-limits.ts';
import { attempt, type Violations, violation } from '../violations.ts';

import { optionViolations } from './options.ts';

const MAX_IMAGE_NAME = 255;

const MIN_HEALTH_MS = 1;
const OOM_SCORE_MAX = 1000;

/** Why no node could start this container. */
export function* containerViolations(spec: ContainerSpec): Violations {
  yield* attempt(validateImage, spec.image);
  yield* nameViolations(spec);
  yield* mountViolations(spec.mounts);
  yield* optionViolations(spec);
  yield* attempt(validateIncludeUnready, spec.labels[INCLUDE_UNREADY_LABEL]);
  yield* attempt(validateHealth, spec.healthcheck);
  const seccomp = spec.privileges?.seccomp;
  if (seccomp?.mode === SeccompMode.CUSTOM) {
    yield* attempt(parseSeccompProfile, `${seccomp.profile}`);
  }
  yield* attempt((secrets) => validateTargets('secret', secrets.map(secretTarget)), spec.secrets);
  yield* attempt(
    (configs) => validateTargets('config', configs.flatMap(configTarget)),
    spec.configs,
  );
  if (negative(spec.stopGracePeriod)) {
    yield violation(invalid('ContainerSpec: stop-grace-period cannot be negative'));
  }
  if (spec.pidsLimit < -1) {
    const message = `invalid pids limit ${spec.pidsLimit}: must be 0 or -1 (unlimited), or more`;
    yield violation(invalid(message));
  }
  if (Math.abs(spec.oomScoreAdj) > OOM_SCORE_MAX) {
    const message = `invalid oom-score-adj ${spec.oomScoreAdj}: must be between -1000 and 1000`;
    yield violation(invalid(message));
  }
  for (const ulimit of spec.ulimits) yield* attempt(validateUlimit, ulimit);
}

/** The settings that are accepted and have no effect. */
export function* containerWarnings(spec: ContainerSpec): Iterable<string> {
  if (spec.isolation !== Isolation.DEFAULT) {
    const isolation = Isolation[spec.isolation]?.toLowerCase();
    yield `Isolation "${isolation}" is ignored: it is for Windows, and tasks run as ordinary Linux containers`;
  }
  const { credentialSpec, selinuxContext } = spec.privileges ?? {};
  if (credentialSpec?.source) yield 'CredentialSpec is ignored: it is for Windows containers';
  const { disable, ...label } = selinuxContext ?? {};
  if (!disable && Object.values(label).some(Boolean)) {
    yield 'SELinuxContext is ignored: nodes set no SELinux labels';
  }
  for (const key of [
    CRON_LABELS.schedule,
    REBALANCE_LABEL,
    LISTEN_TIMEOUT_LABEL,
    RESPONSE_TIMEOUT_LABEL,
  ]) {
    if (spec.labels[key] === undefined) continue;
    yield `The container label ${key} is ignored: set it as a service label (deploy.labels in a stack file)`;
  }
  for (const line of spec.hosts) {
    if (hostFields(line).length >= 2) continue;
    yield `Hosts entry ${JSON.stringify(line)} is ignored: an entry is "IP_ADDRESS HOSTNAME"`;
  }
}

/** Placeholders are filled in on the nodes, which check the result. */
function* nameViolations({ dnsConfig, hostname, hosts, sysctls }: ContainerSpec): Violations {
  // The search for placeholders is quadratic.
  if (hostname.length <= CLUSTER_LIMITS.expression.max) {
    yield* attempt(checkHostname, hostname.replaceAll(/\{\{.*?\}\}/g, ''));
  }
  const none = { nameservers: [], search: [], options: [] };
  for (const list of ['nameservers', 'search', 'options'] as const) {
    for (const entry of dnsConfig?.[list] ?? []) {
      yield* attempt(checkDns, { ...none, [list]: [entry] });
    }
  }
  for (const key of Object.keys(sysctls)) yield* attempt(checkSysctls, { [key]: '' });
  for (const [address = '', name] of hosts.map(hostFields)) {
    if (name !== undefined) yield* attempt(checkExtraHost, name, address);
  }
}

function hostFields(line: string): string[] {
  return line.trim().split(/\s+/);
}

function validateUlimit({ name, soft, hard }: Ulimit): void {
  if (hard !== -1 && (soft > hard || soft === -1)) {
    throw invalid(`ulimit ${name}: soft limit ${soft} is above the hard limit ${hard}`);
  }
}

function* mountViolations(mounts: readonly Mount[]): Violations {
  const targets = new Set<string>();
  for (const mount of mounts) {
    if (targets.has(mount.target)) {
      yield violation(invalid(`ContainerSpec: duplicate mount point: ${mount.target}`));
    }
    targets.add(mount.target);
    yield* attempt(validateMount, mount);
  }
}

function validateMount({ target, source, tmpfsOptions, type }: Mount): void {
  if (!target.startsWith('/')) {
    throw invalid(`invalid mount target, must be an absolute path: ${target}`);
  }
  if (type === Mount_MountType.BIND && !source.startsWith('/')) {
    throw invalid(`invalid bind mount source, must be an absolute path: ${source}`);
  }
  if (type === Mount_MountType.TMPFS && source !== '') {
    throw invalid(`invalid tmpfs mount of ${target}: it takes no source, but got ${source}`);
  }
  const unknown = tmpfsOptions?.options.split(',').find((one) => one && !isTmpfsOption(one));
  if (type === Mount_MountType.TMPFS && unknown) {
    throw invalid(`invalid tmpfs mount of ${target}: invalid option: ${unknown}`);
  }
  if (type === Mount_MountType.NPIPE || type === Mount_MountType.CLUSTER) {
    const kind = Mount_MountType[type].toLowerCase();
    throw invalid(`invalid mount of ${target}: mounts of type ${kind} are not supported`);
  }
}

function validateHealth(health: HealthConfig | undefined): void {
  const tooShort = (duration: Duration | undefined) => {
    const ms = durationMs(duration, 0);
    return ms !== 0 && ms < MIN_HEALTH_MS;
  };
  const names = {
    Interval: health?.interval,
    Timeout: health?.timeout,
    StartPeriod: health?.startPeriod,
    StartInterval: health?.startInterval,
  };
  for (const [name, duration] of Object.entries(names)) {
    if (tooShort(duration)) {
      throw invalid(`ContainerSpec: ${name} in HealthConfig cannot be less than 1ms`);
    }
  }
}

interface Target {
  readonly name: string;
  readonly path: string;
}

function secretTarget({ secretId, secretName, file }: SecretReference): Target {
  if (secretId === '' || secretName === '') throw invalid('malformed secret reference');
  if (!file?.name) throw invalid(`malformed file secret reference, no target file name provided`);
  return { name: secretName, path: file.name };
}

// A config may have no file of its own: the runtime uses it, e.g. as a credential specification.
function configTarget({ configId, configName, target }: ConfigReference): Target[] {
  if (configId === '' || configName === '') throw invalid('malformed config reference');
  if (target?.$case === 'runtime') return [];
  if (!target?.file.name) {
    throw invalid('malformed file config reference, no target file name provided');
  }
  return [{ name: configName, path: target.file.name }];
}

function validateTargets(kind: string, targets: readonly Target[]): void {
  const taken = new Map<string, string>();
  for (const { name, path } of targets) {
    const other = taken.get(path);
    if (other !== undefined) {
      throw invalid(
        `${kind} references '${other}' and '${name}' have a conflicting target: '${path}'`,
      );
    }
    taken.set(path, name);
  }
}

function validateIncludeUnready(value: string | undefined): void {
  if (value === undefined || value === 'true' || value === 'false') return;
  throw invalid(
    `ContainerSpec: the label ${INCLUDE_UNREADY_LABEL} must be "true" or "false", not ${JSON.stringify(value)}`,
  );
}

/** Throws SWM_INVALID_ARGUMENT unless `image` is a reference that a registry could have. */
function validateImage(image: string): void {
  if (image === '') throw invalid('ContainerSpec: image reference must be provided');
  if (image.length > MAX_IMAGE_NAME + 128 + 128 || !isReference(image)) {
    throw invalid(`ContainerSpec: "${image}" is not a valid repository/tag`);
  }
}
