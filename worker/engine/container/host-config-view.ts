import { defaultMemorySwap } from '../../runtime/oci/resources.ts';
import { systemPaths } from '../../runtime/oci/security.ts';
import type { HostFeatures } from '../../runtime/oci/spec.ts';
import type { HostConfig } from '../types.ts';

/** Fields that are omitted unless set. */
type Optional = 'Umask' | 'Annotations' | 'Init' | 'Mounts' | 'StorageOpt' | 'Sysctls' | 'Tmpfs';

/** Defaults for unset fields: users' format templates expect every field to exist. */
const DEFAULTS: Required<Omit<HostConfig, Optional>> = {
  Binds: null,
  ContainerIDFile: '',
  LogConfig: {},
  NetworkMode: 'bridge',
  PortBindings: null,
  RestartPolicy: { Name: 'no' },
  AutoRemove: false,
  VolumeDriver: '',
  VolumesFrom: null,
  ConsoleSize: [0, 0],
  CapAdd: null,
  CapDrop: null,
  CgroupnsMode: 'private',
  Dns: [],
  DnsOptions: [],
  DnsSearch: [],
  ExtraHosts: null,
  GroupAdd: null,
  IpcMode: 'private',
  Cgroup: '',
  Links: null,
  OomScoreAdj: 0,
  PidMode: '',
  Privileged: false,
  PublishAllPorts: false,
  ReadonlyRootfs: false,
  SecurityOpt: null,
  UTSMode: '',
  UsernsMode: '',
  ShmSize: 67_108_864,
  Runtime: 'runc',
  Isolation: '',
  CpuShares: 0,
  Memory: 0,
  NanoCpus: 0,
  CgroupParent: '',
  BlkioWeight: 0,
  BlkioWeightDevice: null,
  BlkioDeviceReadBps: null,
  BlkioDeviceWriteBps: null,
  BlkioDeviceReadIOps: null,
  BlkioDeviceWriteIOps: null,
  CpuPeriod: 0,
  CpuQuota: 0,
  CpuRealtimePeriod: 0,
  CpuRealtimeRuntime: 0,
  CpusetCpus: '',
  CpusetMems: '',
  Devices: null,
  DeviceCgroupRules: null,
  DeviceRequests: null,
  MemoryReservation: 0,
  MemorySwap: 0,
  MemorySwappiness: null,
  OomKillDisable: null,
  PidsLimit: null,
  Ulimits: null,
  CpuCount: 0,
  CpuPercent: 0,
  IOMaximumIOps: 0,
  IOMaximumBandwidth: 0,
  MaskedPaths: null,
  ReadonlyPaths: null,
};

/** `HostConfig` of GET /containers/{id}/json: the given values, completed with defaults. */
export function hostConfigView(host: HostConfig, features: HostFeatures): Record<string, unknown> {
  // The CLI sends empty strings and null for unset fields.
  const given = Object.entries(host).filter(([, value]) => value !== '' && value !== null);
  const { LogConfig, NetworkMode = '', RestartPolicy } = host;
  return {
    ...DEFAULTS,
    ...Object.fromEntries(given),
    ...(host.Mounts ? { Mounts: host.Mounts.map(withoutEmpty) } : {}),
    ...limitsView(host, features),
    ...isolationView(host, features),
    ConsoleSize: [0, 1].map((side) => host.ConsoleSize?.[side] ?? 0),
    LogConfig: { Type: LogConfig?.Type || 'json-file', Config: LogConfig?.Config ?? {} },
    NetworkMode: ['', 'default'].includes(NetworkMode) ? 'bridge' : NetworkMode,
    PortBindings: host.PortBindings ? portBindingsView(host.PortBindings) : null,
    RestartPolicy: {
      Name: RestartPolicy?.Name || 'no',
      MaximumRetryCount: RestartPolicy?.MaximumRetryCount ?? 0,
    },
  };
}

function limitsView(host: HostConfig, features: HostFeatures): Partial<HostConfig> {
  const { Memory = 0, MemorySwappiness, PidsLimit } = host;
  const swap = features.swapAccounting && Memory > 0 ? defaultMemorySwap(Memory) : 0;
  return {
    MemorySwap: host.MemorySwap || swap,
    MemorySwappiness: (MemorySwappiness ?? -1) < 0 ? null : MemorySwappiness!,
    // cgroup v2 cannot disable the OOM killer.
    OomKillDisable: features.cgroupVersion === 2 ? null : (host.OomKillDisable ?? false),
    PidsLimit: (PidsLimit ?? -1) >= 0 ? PidsLimit! : null,
    ShmSize: host.ShmSize || DEFAULTS.ShmSize,
  };
}

function isolationView(host: HostConfig, features: HostFeatures): Partial<HostConfig> {
  const { CgroupnsMode, IpcMode, PidMode, Privileged = false, SecurityOpt } = host;
  const { maskedPaths, readonlyPaths } = systemPaths(host, features);
  const isUnlabelled = Privileged || IpcMode === 'host' || PidMode === 'host';
  return {
    CgroupnsMode: CgroupnsMode || (features.cgroupVersion === 2 ? 'private' : 'host'),
    MaskedPaths: host.MaskedPaths ?? (Privileged ? null : [...maskedPaths]),
    ReadonlyPaths: host.ReadonlyPaths ?? (Privileged ? null : [...readonlyPaths]),
    SecurityOpt: SecurityOpt ?? (isUnlabelled ? ['label=disable'] : null),
  };
}

function portBindingsView(bindings: NonNullable<HostConfig['PortBindings']>) {
  const entries = Object.entries(bindings).map(([port, hosts]) => [
    port,
    hosts?.map(({ HostIp = '', HostPort = '' }) => ({ HostIp, HostPort })) ?? null,
  ]);
  return Object.fromEntries(entries) as NonNullable<HostConfig['PortBindings']>;
}

/** Drops empty fields, as Docker's `omitempty` does. */
export function withoutEmpty<T extends object>(fields: T): Partial<T> {
  const nonEmpty = Object.entries(fields).filter(([, value]) => !['', 0, false].includes(value));
  return Object.fromEntries(nonEmpty) as Partial<T>;
}
