import type { DeviceMapping, DeviceRequest } from '../../common/docker/containers/devices.ts';

/**
 * What a container is made of, as POST /containers/create of the Docker Engine API has it: the field
 * names are its JSON keys, so that the API server passes them through and the agent speaks the same
 * language.
 */

export interface HealthcheckConfig {
  Test?: string[];
  Interval?: number; // nanoseconds, as all durations here
  Timeout?: number;
  StartPeriod?: number;
  StartInterval?: number;
  Retries?: number;
}

export interface ContainerConfig {
  Hostname?: string;
  Domainname?: string;
  User?: string;
  AttachStdin?: boolean;
  AttachStdout?: boolean;
  AttachStderr?: boolean;
  ExposedPorts?: Record<string, object> | null;
  Tty?: boolean;
  OpenStdin?: boolean;
  StdinOnce?: boolean;
  Env?: string[] | null;
  Cmd?: string[] | null;
  Healthcheck?: HealthcheckConfig | null;
  Image: string;
  Volumes?: Record<string, object> | null;
  WorkingDir?: string;
  Entrypoint?: string[] | null;
  Labels?: Record<string, string> | null;
  StopSignal?: string;
  StopTimeout?: number | null; // seconds
  /** The API turns it into the network mode `none`. */
  NetworkDisabled?: boolean;
  /** Only shown again, as the two below. */
  ArgsEscaped?: boolean;
  OnBuild?: string[] | null;
  Shell?: string[] | null;
}

export interface MountConfig {
  Type: 'bind' | 'volume' | 'tmpfs' | 'image';
  Source?: string;
  Target: string;
  ReadOnly?: boolean;
  Consistency?: string;
  BindOptions?: {
    Propagation?: string;
    NonRecursive?: boolean;
    CreateMountpoint?: boolean;
    ReadOnlyNonRecursive?: boolean;
    ReadOnlyForceRecursive?: boolean;
  };
  VolumeOptions?: {
    NoCopy?: boolean;
    Labels?: Record<string, string>;
    DriverConfig?: { Name?: string; Options?: Record<string, string> };
    Subpath?: string;
  };
  ImageOptions?: { Subpath?: string };
  TmpfsOptions?: { SizeBytes?: number; Mode?: number; Options?: string[][] };
}

/** What one block device may take: a share, bytes or operations a second. */
export interface DeviceWeight {
  Path: string;
  Weight: number;
}

export interface DeviceRate {
  Path: string;
  Rate: number;
}

export interface HostBinding {
  HostIp?: string;
  HostPort?: string;
  /** Of a task: a host without the address goes without the port. */
  IfPresent?: boolean;
}

export interface HostConfig {
  Binds?: string[] | null;
  /** '', 'default', 'bridge', 'host', 'none', a name or an id, or `container:` and another one's. */
  NetworkMode?: string;
  PortBindings?: Record<string, HostBinding[] | null> | null;
  PublishAllPorts?: boolean;
  RestartPolicy?: { Name: string; MaximumRetryCount?: number };
  AutoRemove?: boolean;
  Privileged?: boolean;
  ReadonlyRootfs?: boolean;
  CapAdd?: string[] | null;
  CapDrop?: string[] | null;
  Dns?: string[] | null;
  DnsOptions?: string[] | null;
  DnsSearch?: string[] | null;
  ExtraHosts?: string[] | null;
  GroupAdd?: string[] | null;
  Init?: boolean | null;
  Mounts?: MountConfig[] | null;
  Tmpfs?: Record<string, string> | null;
  Memory?: number;
  MemoryReservation?: number;
  MemorySwap?: number;
  MemorySwappiness?: number | null;
  NanoCpus?: number;
  CpuShares?: number;
  CpuPeriod?: number;
  CpuQuota?: number;
  CpusetCpus?: string;
  CpusetMems?: string;
  PidsLimit?: number | null;
  OomScoreAdj?: number;
  OomKillDisable?: boolean | null;
  ShmSize?: number;
  Sysctls?: Record<string, string> | null;
  Ulimits?: { Name: string; Soft: number; Hard: number }[] | null;
  Devices?: DeviceMapping[] | null;
  /** `c 1:3 rwm`: type, numbers and access; `*` is any number. */
  DeviceCgroupRules?: string[] | null;
  SecurityOpt?: string[] | null;
  /** Instead of the usual ones. */
  MaskedPaths?: string[] | null;
  ReadonlyPaths?: string[] | null;
  LogConfig?: { Type?: string; Config?: Record<string, string> | null };
  /** '', 'host', or `container:` and the name or id of another one. */
  PidMode?: string;
  /** Also 'private', 'shareable', or 'none', which has no /dev/shm. */
  IpcMode?: string;
  /** '' or 'host', as the one below. */
  UTSMode?: string;
  CgroupnsMode?: string;
  CgroupParent?: string;
  /** Refused, as anything but the default in the five below. */
  CpuRealtimePeriod?: number;
  CpuRealtimeRuntime?: number;
  Runtime?: string;
  Isolation?: string;
  UsernsMode?: string;
  DeviceRequests?: DeviceRequest[] | null;
  StorageOpt?: Record<string, string> | null;
  /** Other containers' names, with `:ro` or without: their volumes are mounted too. */
  VolumesFrom?: string[] | null;
  BlkioWeight?: number;
  BlkioWeightDevice?: DeviceWeight[] | null;
  BlkioDeviceReadBps?: DeviceRate[] | null;
  BlkioDeviceReadIOps?: DeviceRate[] | null;
  BlkioDeviceWriteBps?: DeviceRate[] | null;
  BlkioDeviceWriteIOps?: DeviceRate[] | null;
  /** `NAME:ALIAS` of other containers, on the default bridge `ID:ALIAS` once it is created. */
  Links?: string[] | null;
  VolumeDriver?: string;
  Umask?: number | null;
  /** For the runtime, which finds them in the container's specification. */
  Annotations?: Record<string, string> | null;
  /** Only shown again, as the engine does on Linux with all below. */
  Cgroup?: string;
  ConsoleSize?: number[];
  ContainerIDFile?: string;
  CpuCount?: number;
  CpuPercent?: number;
  IOMaximumBandwidth?: number;
  IOMaximumIOps?: number;
}

export interface EndpointSettings {
  IPAMConfig?: {
    IPv4Address?: string;
    IPv6Address?: string;
    LinkLocalIPs?: string[] | null;
  } | null;
  Aliases?: string[] | null;
  /** `NAME:ALIAS`: under which names this container alone finds others. */
  Links?: string[] | null;
  MacAddress?: string;
  DriverOpts?: Record<string, string> | null;
  GwPriority?: number;
}

/** The body of POST /containers/create. */
export interface ContainerCreateBody extends ContainerConfig {
  HostConfig?: HostConfig;
  NetworkingConfig?: { EndpointsConfig?: Record<string, EndpointSettings | null> };
}
