import { append } from '../../../common/base/group-by.ts';
import { splitOnce } from '../../../common/base/text.ts';
import { bindTargetsOf, isIngressPort } from '../../../common/edge/published-ports.ts';
import { durationNs } from '../../../common/formats/duration.ts';
import { ENGINE_LIMITS } from '../../../common/limits/engine.ts';
import { withoutHookLabels } from '../../../common/workloads/options/hooks.ts';
import { mergeSettings, optionSettings } from '../../../common/workloads/options/labels.ts';
import { stopGraceMs } from '../../../common/workloads/tasks/containers.ts';
import { expandTemplate, type TemplateScope } from '../../../common/workloads/tasks/template.ts';
import type { Duration } from '../../../proto/gen/google/protobuf/duration.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import {
  AppArmorOpts_AppArmorMode as AppArmorMode,
  type ContainerSpec,
  type HealthConfig,
  type Privileges,
  SeccompOpts_SeccompMode as SeccompMode,
} from '../../../proto/gen/swarm/specs.ts';
import {
  type PortConfig,
  PortConfig_Protocol as Protocol,
} from '../../../proto/gen/swarm/types.ts';
import type { ContainerCreateBody, HealthcheckConfig, HostConfig } from '../../engine/types.ts';
import { reservedDeviceSettings } from './devices.ts';
import { isPredefined } from './endpoints.ts';
import { mountConfig } from './mounts.ts';
import { systemLabels } from './task-context.ts';

/** The task's stop grace period in whole seconds. */
export function stopTimeoutOf(spec: ContainerSpec): number {
  const seconds = Math.ceil(stopGraceMs(spec) / 1000);
  return Math.min(seconds, ENGINE_LIMITS.duration.max);
}

/** What the engine is asked to create for a task: the spec, its placeholders expanded. */
export function createBody(
  task: Task,
  spec: ContainerSpec,
  scope: TemplateScope,
): ContainerCreateBody {
  const { Domainname, ...settings } = mergeSettings([
    { SecurityOpt: securityOptions(spec.privileges) },
    optionSettings(spec),
    reservedDeviceSettings(task),
  ]);
  return {
    Image: spec.image,
    Hostname: expandTemplate(spec.hostname, scope),
    ...(Domainname ? { Domainname } : {}),
    Env: environment(task, spec, scope),
    // Every role reads a container's labels, and hooks may hold credentials.
    Labels: { ...withoutHookLabels(spec.labels), ...systemLabels(task) },
    ...(spec.command.length > 0 ? { Entrypoint: [...spec.command] } : {}),
    ...(spec.args.length > 0 ? { Cmd: [...spec.args] } : {}),
    ...(spec.user ? { User: spec.user } : {}),
    ...(spec.dir ? { WorkingDir: spec.dir } : {}),
    ...(spec.stopSignal ? { StopSignal: spec.stopSignal } : {}),
    // For a host shutdown without an agent: the node is locked, or the daemon is stopped.
    ...(spec.stopGracePeriod ? { StopTimeout: stopTimeoutOf(spec) } : {}),
    ...(spec.healthcheck ? { Healthcheck: healthcheck(spec.healthcheck) } : {}),
    Tty: spec.tty,
    OpenStdin: spec.openStdin,
    ...(task.oneOff && { StdinOnce: true }),
    ExposedPorts: exposedPorts(task),
    HostConfig: { ...hostConfig(task, spec, scope), ...settings },
  };
}

function environment(task: Task, spec: ContainerSpec, scope: TemplateScope): string[] {
  const given = spec.env.map((entry) => {
    const [name, value] = splitOnce(entry, '=');
    if (value === undefined) return entry;
    return `${name}=${expandTemplate(value, scope, `the value of ${name}`)}`;
  });
  return [...given, ...genericResources(task)];
}

/** `DOCKER_RESOURCE_<KIND>=value,value` for each kind of resource that was assigned. */
function genericResources(task: Task): string[] {
  const values = new Map<string, string[]>();
  for (const { resource } of task.assignedGenericResources) {
    if (!resource) continue;
    const { kind, value } = resource.$case === 'named' ? resource.named : resource.discrete;
    append(values, kind, `${value}`);
  }
  return [...values].map(
    ([kind, list]) => `DOCKER_RESOURCE_${kind.toUpperCase()}=${list.join(',')}`,
  );
}

function healthcheck(config: HealthConfig): HealthcheckConfig {
  const ns = (duration: Duration | undefined) => (duration ? durationNs(duration) : 0);
  return {
    Test: [...config.test],
    Interval: ns(config.interval),
    Timeout: ns(config.timeout),
    StartPeriod: ns(config.startPeriod),
    StartInterval: ns(config.startInterval),
    Retries: config.retries,
  };
}

function hostConfig(task: Task, spec: ContainerSpec, scope: TemplateScope): HostConfig {
  return {
    NetworkMode: networkMode(task),
    PortBindings: portBindings(task),
    Mounts: spec.mounts.map((mount) => mountConfig(mount, scope)),
    ReadonlyRootfs: spec.readOnly,
    CapAdd: [...spec.capabilityAdd],
    CapDrop: [...spec.capabilityDrop],
    GroupAdd: [...spec.groups],
    Dns: [...(spec.dnsConfig?.nameservers ?? [])],
    DnsSearch: [...(spec.dnsConfig?.search ?? [])],
    DnsOptions: [...(spec.dnsConfig?.options ?? [])],
    ExtraHosts: spec.hosts.flatMap(extraHost),
    Sysctls: { ...spec.sysctls },
    Ulimits: spec.ulimits.map(({ name, soft, hard }) => ({ Name: name, Soft: soft, Hard: hard })),
    ...(spec.init === undefined ? {} : { Init: spec.init }),
    ...(spec.pidsLimit ? { PidsLimit: spec.pidsLimit } : {}),
    ...(spec.oomScoreAdj ? { OomScoreAdj: spec.oomScoreAdj } : {}),
    ...(task.oneOff?.consoleSize.length ? { ConsoleSize: [...task.oneOff.consoleSize] } : {}),
    ...resources(task),
    ...(task.logDriver
      ? { LogConfig: { Type: task.logDriver.name, Config: { ...task.logDriver.options } } }
      : {}),
  };
}

/**
 * The network of this node that the task names, or the default bridge for a task without any network.
 * Those that the swarm defines come as endpoints of their own.
 */
function networkMode(task: Task): string {
  if (task.networks.length === 0) return 'default';
  const network = task.networks.find(isPredefined)?.network;
  return network?.spec?.annotations?.name ?? '';
}

function resources(task: Task): HostConfig {
  const { limits, swapBytes, memorySwappiness } = task.spec?.resources ?? {};
  const config: HostConfig = {};
  if (limits?.memoryBytes) config.Memory = limits.memoryBytes;
  if (limits?.nanoCpus) config.NanoCpus = limits.nanoCpus;
  // Without a limit of memory, there is none of memory and swap together.
  if (swapBytes !== undefined && (swapBytes < 0 || limits?.memoryBytes)) {
    const total = (limits?.memoryBytes ?? 0) + swapBytes;
    // A sum beyond an int64 is unlimited too.
    config.MemorySwap = swapBytes < 0 || total >= 2 ** 63 ? -1 : total;
  }
  if (memorySwappiness !== undefined) config.MemorySwappiness = memorySwappiness;
  return config;
}

/** "IP name alias…" to "name:IP"; a line without both is left out. */
function extraHost(line: string): string[] {
  const [ip, name] = line.trim().split(/\s+/);
  return ip && name ? [`${name}:${ip}`] : [];
}

function exposedPorts(task: Task): Record<string, object> {
  return Object.fromEntries((task.endpoint?.ports ?? []).map((port) => [portKey(port), {}]));
}

function portBindings(task: Task): NonNullable<HostConfig['PortBindings']> {
  const bindings: NonNullable<HostConfig['PortBindings']> = {};
  for (const port of task.endpoint?.ports ?? []) {
    if (isIngressPort(port)) continue;
    const HostPort = port.publishedPort ? `${port.publishedPort}` : '';
    const key = portKey(port);
    const places = bindTargetsOf(port)?.map((HostIp) => ({ HostIp, HostPort, IfPresent: true }));
    bindings[key] ??= [];
    bindings[key].push(...(places ?? [{ HostPort }]));
  }
  return bindings;
}

function portKey({ targetPort, protocol }: PortConfig): string {
  return `${targetPort}/${(Protocol[protocol] ?? 'TCP').toLowerCase()}`;
}

function securityOptions(privileges: Privileges | undefined): string[] {
  const options: string[] = [];
  if (privileges?.noNewPrivileges) options.push('no-new-privileges=true');
  // Credential specs and SELinux labels have no effect here, and the manager has warned of that.
  const { selinuxContext: selinux, seccomp, apparmor } = privileges ?? {};
  if (selinux?.disable) options.push('label=disable');
  if (seccomp?.mode === SeccompMode.UNCONFINED) options.push('seccomp=unconfined');
  if (seccomp?.mode === SeccompMode.CUSTOM) options.push(`seccomp=${seccomp.profile.toString()}`);
  if (apparmor?.mode === AppArmorMode.DISABLED) options.push('apparmor=unconfined');
  return options;
}
