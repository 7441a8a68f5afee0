// The fields of containers, images, networks and volumes.
import type { ClusterVolumes, VolumeStatus } from '../../../../common/api/data/cluster-volumes.ts';
import type { VolumeMoveObject } from '../../../../common/api/data/volume-move.ts';
import type { VolumeProtectionObject } from '../../../../common/api/data/volume-policies.ts';
import type { NetworkObject } from '../../../../common/api/docker/objects.ts';
import type { ContainerConfig, HostConfig } from '../../../../worker/index.ts';
import type { containerSummary } from '../../convert/engine/container-summary.ts';
import type {
  imageDetail,
  imageHistory,
  imageManifests,
  imageSummary,
} from '../../convert/engine/image.ts';
import { stackOfContainer } from './owning-stack.ts';
import { envValues, hide, message, unless } from './rules.ts';
import { driver, env, healthcheck, mount, owner } from './specs.ts';
import { fieldsOf, STACK } from './table.ts';

const platform = 'architecture os variant';
const descriptor = { $: 'mediaType digest size annotations artifactType urls', platform } as const;
const storage = { Storage: 'Kind Name Size', Disk: 'Size Available' } as const;
const mountPoint = 'Type Name Source Destination Driver Mode RW Propagation';
const bindings = { '*': 'HostIp HostPort IfPresent' } as const;
const addresses =
  'EndpointID Gateway IPAddress IPPrefixLen IPv6Gateway GlobalIPv6Address GlobalIPv6PrefixLen MacAddress';
const endpoint = {
  $: `${addresses} NetworkID Aliases DNSNames DriverOpts GwPriority Links`,
  IPAMConfig: 'IPv4Address IPv6Address LinkLocalIPs',
} as const;

const config = fieldsOf<ContainerConfig>()({
  $: `Hostname Domainname User AttachStdin AttachStdout AttachStderr ExposedPorts Tty OpenStdin
    StdinOnce Cmd Image Volumes WorkingDir Entrypoint Labels StopSignal StopTimeout NetworkDisabled
    ArgsEscaped Shell MacAddress`,
  Env: env,
  // A trigger may be an ENV instruction.
  OnBuild: hide,
  Healthcheck: healthcheck,
});

const hostConfig = fieldsOf<HostConfig>()({
  $: `Binds NetworkMode PublishAllPorts AutoRemove Privileged ReadonlyRootfs CapAdd CapDrop Dns
    DnsOptions DnsSearch ExtraHosts GroupAdd Init Tmpfs Memory MemoryReservation MemorySwap
    MemorySwappiness NanoCpus CpuShares CpuPeriod CpuQuota CpusetCpus CpusetMems PidsLimit OomScoreAdj
    OomKillDisable ShmSize Sysctls DeviceCgroupRules SecurityOpt MaskedPaths ReadonlyPaths PidMode
    IpcMode UTSMode CgroupnsMode CgroupParent CpuRealtimePeriod CpuRealtimeRuntime Runtime Isolation
    UsernsMode StorageOpt VolumesFrom BlkioWeight Links VolumeDriver Umask Annotations Cgroup
    ConsoleSize ContainerIDFile CpuCount CpuPercent IOMaximumBandwidth IOMaximumIOps`,
  Mounts: mount,
  LogConfig: { $: 'Type', Config: driver.Options },
  PortBindings: bindings,
  RestartPolicy: 'Name MaximumRetryCount',
  Ulimits: 'Name Soft Hard',
  Devices: 'PathOnHost PathInContainer CgroupPermissions',
  DeviceRequests: 'Driver Count DeviceIDs Capabilities Options',
  BlkioWeightDevice: 'Path Weight',
  BlkioDeviceReadBps: 'Path Rate',
  BlkioDeviceReadIOps: 'Path Rate',
  BlkioDeviceWriteBps: 'Path Rate',
  BlkioDeviceWriteIOps: 'Path Rate',
});

const containers = fieldsOf<ReturnType<typeof containerSummary>>()({
  $: 'Id Names Image ImageID Command Created Labels State Status SizeRw SizeRootFs',
  ImageManifestDescriptor: descriptor,
  Ports: 'IP PrivatePort PublicPort Type',
  HostConfig: 'NetworkMode Annotations',
  NetworkSettings: { Networks: { '*': endpoint } },
  Mounts: mountPoint,
});

const images = fieldsOf<ReturnType<typeof imageSummary | typeof imageManifests>>()({
  $: `Id ParentId RepoTags RepoDigests Created Size SharedSize VirtualSize Labels Containers Nodes
    Services`,
  Descriptor: descriptor,
  Manifests: {
    $: 'ID Available Kind',
    Descriptor: descriptor,
    Size: 'Content Total',
    ImageData: { $: 'Containers', Platform: platform, Size: 'Unpacked' },
  },
});

const volumeStatus = 'DataID Generation State Home Users Writers MayHaveUniqueWrites KeptCopyOf';
const volumeOwner = 'Stack SharedWith Detached';
export const volumeProtection = fieldsOf<VolumeProtectionObject>()({
  $: 'Volume Home Group Assigned',
  Standby: { $: 'Every Overdue', Copy: 'Node TakenAt Bytes SentBytes Pause', Error: message },
  Backup: { $: 'Target Schedule Timezone Keep LastSuccessAt FormerTarget', Error: message },
  Snapshot: { $: 'MaxPause Service Timeout MayShrink', Before: hide, After: hide },
});
const volume = {
  $: 'Name Driver Mountpoint CreatedAt Labels Scope',
  Options: hide,
  Owner: owner,
  Status: fieldsOf<VolumeStatus>()({
    $: volumeStatus,
    Owner: volumeOwner,
    Protection: volumeProtection,
  }),
  UsageData: 'RefCount Size',
};

const buildCache = 'ID Type Description InUse Shared Size CreatedAt LastUsedAt UsageCount';
const totals = 'ActiveCount TotalCount Reclaimable TotalSize';

export const ENGINE_FIELDS = {
  containers,
  container: {
    [STACK]: stackOfContainer,
    $: `Id Created Path Args Image ResolvConfPath HostnamePath HostsPath LogPath Name RestartCount
      Driver Platform MountLabel ProcessLabel AppArmorProfile ExecIDs SizeRw SizeRootFs`,
    State: {
      $: 'Status Running Paused Restarting OOMKilled Dead Pid ExitCode StartedAt FinishedAt',
      Error: message,
      Health: {
        $: 'Status FailingStreak',
        Log: { $: 'Start End ExitCode', Output: unless('logs', hide) },
      },
    },
    Config: config,
    HostConfig: hostConfig,
    ImageManifestDescriptor: descriptor,
    GraphDriver: 'Name Data',
    Mounts: mountPoint,
    NetworkSettings: {
      $: `${addresses} Bridge HairpinMode LinkLocalIPv6Address LinkLocalIPv6PrefixLen SandboxID
        SandboxKey SecondaryIPAddresses SecondaryIPv6Addresses`,
      Networks: { '*': endpoint },
      Ports: bindings,
    },
    Node: 'ID Name IP Addr Cpus Memory Labels',
  },
  // Each group has only the kernel's counters.
  stats: `id name os_type read preread num_procs networks blkio_stats cpu_stats precpu_stats memory_stats
    pids_stats storage_stats`,
  exit: { $: 'StatusCode', Error: { Message: message } },
  images,
  image: fieldsOf<ReturnType<typeof imageDetail>>()({
    ...images,
    $: `Id RepoTags RepoDigests Parent Comment Created DockerVersion Author Architecture Variant Os
      Size VirtualSize`,
    Config: { ...config, Env: envValues },
    ContainerConfig: { ...config, Env: envValues },
    GraphDriver: 'Name Data',
    // An image that names a diff ID can reuse the unpacked layer of another stack.
    RootFS: { $: 'Type', Layers: hide },
    Metadata: 'LastTagTime',
  }),
  layer: fieldsOf<ReturnType<typeof imageHistory>>()({
    $: 'Id Created Tags Size Comment',
    // It has the values of ENV and of build arguments.
    CreatedBy: hide,
  }),
  network: fieldsOf<NetworkObject>()({
    $: `Id Name Driver Scope Created EnableIPv4 EnableIPv6 Internal Attachable Ingress ConfigOnly
      Options Labels`,
    Owner: owner,
    IPAM: { $: 'Driver Options', Config: 'Subnet IPRange Gateway AuxiliaryAddresses' },
    ConfigFrom: 'Network',
    Containers: { '*': 'Name EndpointID MacAddress IPv4Address IPv6Address' },
    Peers: 'Name IP',
    Services: { '*': { $: 'VIP Ports LocalLBIndex', Tasks: 'Name EndpointID EndpointIP Info' } },
    Status: {
      IPAM: {
        Subnets: { '*': { $: 'IPsInUse DynamicIPsAvailable', Addresses: 'Address Kind ID Name' } },
        Waiting: 'TaskID Name Reason',
      },
    },
  }),
  volume,
  volumes: { ProtectedElsewhere: volumeProtection, Volumes: volume, Warnings: message },
  volumeCopies: fieldsOf<ClusterVolumes>()({
    Volumes: {
      $: `${volumeStatus} Name Owners Size`,
      Owner: volumeOwner,
      Protection: volumeProtection,
      Node: 'ID Name',
      Current: 'Owner Node',
    },
    Warnings: message,
  }),
  volumeMove: fieldsOf<VolumeMoveObject>()({
    $: 'ID CreatedAt UpdatedAt Volumes Phase Slots NeedsCleanup',
    From: 'ID Name',
    To: 'ID Name',
    Progress: 'Pass Volume Bytes TotalBytes Files TotalFiles',
    Error: message,
  }),
  diskUsage: {
    $: 'LayersSize',
    ...storage,
    Nodes: { $: 'Name', ...storage, Error: message },
    Images: images,
    Containers: containers,
    Volumes: volume,
    BuildCache: buildCache,
    ImageUsage: { $: totals, Items: images },
    ContainerUsage: { $: totals, Items: containers },
    VolumeUsage: { $: totals, Items: volume },
    BuildCacheUsage: { $: totals, Items: buildCache },
  },
} as const;
