import { compact } from '../../common/base/compact.ts';
import { splitOnce } from '../../common/base/text.ts';
import { deviceConfig } from '../../common/docker/containers/devices.ts';
import { CliError } from '../base/cli-error.ts';
import { endpointsOf } from '../options/container-networks.ts';
import type { PortMapping } from '../options/container-ports.ts';
import { securityOption } from '../options/container-values.ts';
import { environment, readEntries } from '../options/environment.ts';
import { healthcheckOf } from '../options/health.ts';
import { toMap } from '../options/parse.ts';
import type { Caller } from '../output/context.ts';
import type { CreateFlags } from './flags.ts';
import { resources } from './resources.ts';

const SYSTEM_PATHS = 'systempaths=unconfined';

export interface CreateInput {
  readonly image: string;
  readonly command: readonly string[];
  readonly flags: CreateFlags;
  /** Its environment is for `--env NAME`. */
  readonly caller: Caller;
  /** The streams that the caller attaches to. */
  readonly attach: ReadonlySet<string>;
  readonly consoleSize?: readonly number[] | undefined;
}

/** The body of POST /containers/create. What was not asked for is left out. */
export function createBody(input: CreateInput): object {
  const { image, command, flags, caller, attach, consoleSize } = input;
  const interactive = flags.interactive ?? false;
  const endpoints = endpointsOf(flags.network, flags);
  const labels = flags.labelFile.flatMap((path) => readEntries(path, '--label-file', caller));
  return {
    Image: image,
    AttachStdin: attach.has('stdin'),
    AttachStdout: attach.has('stdout'),
    AttachStderr: attach.has('stderr'),
    Tty: flags.tty ?? false,
    OpenStdin: interactive,
    StdinOnce: interactive && attach.has('stdin'),
    Env: environment(flags.envFile, flags.env, caller),
    Cmd: command.length > 0 ? command : null,
    Labels: toMap([...labels, ...flags.label]),
    ExposedPorts: exposedPorts(flags),
    Volumes: Object.fromEntries(anonymousVolumes(flags).map((path) => [path, {}])),
    ...compact({
      Hostname: flags.hostname,
      Domainname: flags.domainname,
      User: flags.user,
      WorkingDir: flags.workdir,
      Entrypoint: flags.entrypoint === undefined ? undefined : [flags.entrypoint],
      StopSignal: flags.stopSignal,
      StopTimeout: flags.stopTimeout,
      Healthcheck: healthcheckOf(flags, { exitCode: 125 }),
    }),
    HostConfig: {
      ...hostConfig(flags),
      ...(flags.tty && consoleSize ? { ConsoleSize: consoleSize } : {}),
    },
    NetworkingConfig: { EndpointsConfig: endpoints },
  };
}

function hostConfig(flags: CreateFlags): object {
  const binds = flags.volume.flatMap(({ bind }) => (bind === undefined ? [] : [bind]));
  return compact({
    NetworkMode: flags.network[0]?.name ?? 'default',
    PortBindings: portBindings(flags.publish),
    PublishAllPorts: flags.publishAll,
    RestartPolicy: flags.restart ?? { Name: 'no', MaximumRetryCount: 0 },
    AutoRemove: flags.rm ?? false,
    Binds: some(binds),
    Mounts: some(flags.mount),
    Tmpfs: flags.tmpfs.length > 0 ? tmpfs(flags.tmpfs) : undefined,
    VolumeDriver: flags.volumeDriver,
    VolumesFrom: some(flags.volumesFrom),
    ShmSize: flags.shmSize,
    Links: some(flags.link),
    Dns: some(flags.dns),
    DnsOptions: some(flags.dnsOption),
    DnsSearch: some(flags.dnsSearch),
    ExtraHosts: some(flags.addHost),
    LogConfig: logConfig(flags),
    Init: flags.init,
    Annotations: flags.annotation.length > 0 ? toMap(flags.annotation) : undefined,
    CgroupnsMode: flags.cgroupns,
    IpcMode: flags.ipc,
    PidMode: flags.pid,
    UsernsMode: flags.userns,
    UTSMode: flags.uts,
    ...securityConfig(flags),
    ...resources(flags),
  });
}

function securityConfig(flags: CreateFlags): object {
  // The API has lists of these paths, and no option.
  const { Devices, DeviceRequests = [] } = deviceConfig(flags.device);
  const open = flags.securityOpt.includes(SYSTEM_PATHS);
  const options = flags.securityOpt.filter((option) => option !== SYSTEM_PATHS);
  return {
    CapAdd: some(flags.capAdd),
    CapDrop: some(flags.capDrop),
    GroupAdd: some(flags.groupAdd),
    Privileged: flags.privileged,
    Runtime: flags.runtime,
    ReadonlyRootfs: flags.readOnly,
    SecurityOpt: some(options.map(securityOption)),
    ...(open ? { MaskedPaths: [], ReadonlyPaths: [] } : {}),
    Sysctls: flags.sysctl.length > 0 ? toMap(flags.sysctl) : undefined,
    Devices,
    DeviceCgroupRules: some(flags.deviceCgroupRule),
    DeviceRequests: some([...DeviceRequests, ...flags.gpus]),
  };
}

function exposedPorts(flags: CreateFlags): Record<string, object> {
  const ports = [...flags.expose, ...flags.publish.map(({ port }) => port)];
  return Object.fromEntries(ports.map((port) => [port, {}]));
}

function portBindings(mappings: readonly PortMapping[]): Record<string, object[]> {
  const bindings: Record<string, object[]> = {};
  for (const { port, HostIp, HostPort } of mappings) {
    bindings[port] = [...(bindings[port] ?? []), { HostIp, HostPort }];
  }
  return bindings;
}

function anonymousVolumes(flags: CreateFlags): string[] {
  return flags.volume.flatMap(({ anonymous }) => (anonymous === undefined ? [] : [anonymous]));
}

function tmpfs(values: readonly string[]): Record<string, string> {
  const mounts = values.map((value) => splitOnce(value, ':'));
  return Object.fromEntries(mounts.map(([path, options = '']) => [path, options]));
}

function logConfig({ logDriver, logOpt }: CreateFlags): object | undefined {
  if (logDriver === undefined && logOpt.length === 0) return undefined;
  if (logDriver === 'none' && logOpt.length > 0) {
    throw new CliError(`invalid logging opts for driver none: ${logOpt.join(', ')}`, 125);
  }
  return { Type: logDriver ?? '', Config: toMap(logOpt) };
}

function some<T>(list: readonly T[]): readonly T[] | undefined {
  return list.length > 0 ? list : undefined;
}
