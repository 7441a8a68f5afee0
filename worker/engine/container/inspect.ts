import { formatNanos } from '../../runtime/io/log-format.ts';
import type { HostFeatures } from '../../runtime/oci/spec.ts';
import { networkSettings } from '../record/network-view.ts';
import type { ContainerRecord } from '../record/record.ts';
import type { MountPoint } from '../types.ts';
import { shownMounts } from '../volume/mounts.ts';
import { hostConfigView, withoutEmpty } from './host-config-view.ts';

const NEVER = '0001-01-01T00:00:00Z';

export interface InspectContext {
  readonly hostname: string;
  readonly logPath: string;
  readonly filesDir: string;
  readonly execIds: readonly string[];
  /** The profile of the container's process; '' if none. */
  readonly apparmorProfile: string;
  readonly links: readonly string[] | null;
  readonly networkIdOf: (network: string) => string;
  readonly features: HostFeatures;
}

/** The response of GET /containers/{id}/json. */
export function inspectContainer(
  record: ContainerRecord,
  context: InspectContext,
): Record<string, unknown> {
  const { config } = record;
  const command = [...(config.Entrypoint ?? []), ...(config.Cmd ?? [])];
  return {
    Id: record.id,
    Created: time(record.createdAt),
    Path: command[0] ?? '',
    Args: command.slice(1),
    State: stateView(record),
    Image: record.imageId,
    ...(record.imageManifest ? { ImageManifestDescriptor: record.imageManifest } : {}),
    ResolvConfPath: `${context.filesDir}/resolv.conf`,
    HostnamePath: `${context.filesDir}/hostname`,
    HostsPath: `${context.filesDir}/hosts`,
    LogPath: context.logPath,
    Name: `/${record.name}`,
    RestartCount: record.restartCount,
    Driver: 'overlayfs',
    Platform: 'linux',
    MountLabel: '',
    ProcessLabel: '',
    AppArmorProfile: context.apparmorProfile,
    ExecIDs: context.execIds.length > 0 ? context.execIds : null,
    HostConfig: { ...hostConfigView(record.hostConfig, context.features), Links: context.links },
    GraphDriver: { Name: 'overlayfs', Data: null },
    Mounts: shownMounts(record).map(mountView),
    Config: configView(record, context.hostname),
    NetworkSettings: networkSettings(record, context.networkIdOf),
  };
}

function stateView(record: ContainerRecord): Record<string, unknown> {
  const { state } = record;
  const health = state.health !== 'none' && {
    Status: state.health,
    FailingStreak: record.failingStreak,
    Log: record.healthLog.map(({ start, end, exitCode, output }) => ({
      Start: time(start),
      End: time(end),
      ExitCode: exitCode,
      Output: output,
    })),
  };
  return {
    Status: state.status,
    Running: ['running', 'paused', 'restarting'].includes(state.status),
    Paused: state.status === 'paused',
    Restarting: state.status === 'restarting',
    OOMKilled: state.oomKilled,
    Dead: state.status === 'dead',
    Pid: state.pid,
    ExitCode: state.exitCode,
    Error: state.error,
    StartedAt: time(state.startedAt),
    FinishedAt: time(state.finishedAt),
    ...(health ? { Health: health } : {}),
  };
}

function configView(record: ContainerRecord, hostname: string): Record<string, unknown> {
  const { config, networks } = record;
  const noPorts = Object.keys(config.ExposedPorts ?? {}).length === 0;
  const noVolumes = Object.keys(config.Volumes ?? {}).length === 0;
  const { ArgsEscaped, ExposedPorts, Healthcheck, NetworkDisabled, StopSignal, ...rest } = config;
  // The first network's MAC address, for clients that read only this field.
  const [{ MacAddress } = {}] = Object.values(networks);
  return {
    Domainname: '',
    User: '',
    AttachStdin: false,
    AttachStdout: false,
    AttachStderr: false,
    Tty: false,
    OpenStdin: false,
    StdinOnce: false,
    OnBuild: null,
    ...rest,
    ...withoutEmpty({
      ArgsEscaped: ArgsEscaped ?? false,
      MacAddress: MacAddress ?? '',
      NetworkDisabled: NetworkDisabled ?? false,
      StopSignal: StopSignal ?? '',
    }),
    ...(Healthcheck ? { Healthcheck: withoutEmpty(Healthcheck) } : {}),
    ...(noPorts ? {} : { ExposedPorts }),
    Env: config.Env?.length ? config.Env : null,
    Volumes: noVolumes ? null : config.Volumes,
    Hostname: hostname,
    Labels: config.Labels ?? {},
  };
}

function mountView(mount: MountPoint): Record<string, unknown> {
  return {
    Type: mount.type,
    ...(mount.name ? { Name: mount.name } : {}),
    Source: mount.source,
    Destination: mount.destination,
    ...(mount.driver ? { Driver: mount.driver } : {}),
    Mode: mount.mode,
    RW: mount.readWrite,
    Propagation: mount.propagation,
  };
}

function time(milliseconds: number): string {
  return milliseconds > 0 ? formatNanos(milliseconds) : NEVER;
}
