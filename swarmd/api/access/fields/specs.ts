// The fields of a service spec, and parts that other tables share.
// Values that may be credentials are for the owner's deployers.
import type { ServiceSpec } from '../../../../common/api/docker/objects.ts';
import { envValues, hide, lifecycleHooks, snapshotHooks, unless } from './rules.ts';
import { fieldsOf } from './table.ts';

export const env = unless('deploy', envValues);
export const driver = { $: 'Name', Options: unless('deploy', hide) } as const;
export const owner = 'Stack SharedWith Detached';
export const healthcheck = 'Test Interval Timeout StartPeriod StartInterval Retries';
export const port =
  'Name Protocol TargetPort PublishedPort PublishMode HostAddresses PreferLocal ProxyProtocol Allow';
export const endpointSpec = { $: 'Mode', Ports: port } as const;
export const resources = {
  $: 'NanoCPUs MemoryBytes Pids',
  GenericResources: { NamedResourceSpec: 'Kind Value', DiscreteResourceSpec: 'Kind Value' },
} as const;

export const mount = {
  $: 'Type Source Target ReadOnly Consistency ClusterOptions',
  BindOptions:
    'Propagation NonRecursive CreateMountpoint ReadOnlyNonRecursive ReadOnlyForceRecursive',
  VolumeOptions: {
    $: 'NoCopy Subpath',
    Labels: unless('deploy', snapshotHooks),
    DriverConfig: driver,
  },
  ImageOptions: 'Subpath',
  TmpfsOptions: 'SizeBytes Mode Options',
} as const;

const attachment = 'Target Aliases DriverOpts';
const fileTarget = 'Name UID GID Mode';
const updateConfig = 'Parallelism Delay FailureAction Monitor MaxFailureRatio Order';

const container = {
  ContainerSpec: {
    $: `Image Command Args Hostname Dir User Groups Init StopSignal TTY OpenStdin ReadOnly
      StopGracePeriod Hosts Isolation Sysctls CapabilityAdd CapabilityDrop OomScoreAdj`,
    Env: env,
    Labels: unless('deploy', lifecycleHooks),
    Mounts: mount,
    Privileges: {
      $: 'NoNewPrivileges',
      CredentialSpec: 'Config File Registry',
      SELinuxContext: 'Disable User Role Type Level',
      Seccomp: 'Mode Profile',
      AppArmor: 'Mode',
    },
    Healthcheck: healthcheck,
    DNSConfig: 'Nameservers Search Options',
    Secrets: { $: 'SecretID SecretName', File: fileTarget },
    Configs: { $: 'ConfigID ConfigName Runtime', File: fileTarget },
    Ulimits: 'Name Soft Hard',
  },
  Resources: { $: 'SwapBytes MemorySwappiness', Limits: resources, Reservations: resources },
  LogDriver: driver,
} as const;

export const taskSpec = {
  $: 'ForceUpdate Runtime',
  ...container,
  Sidecars: { $: 'Name Completion AwaitsMain Awaits', ...container },
  NetworkAttachmentSpec: 'ContainerID',
  RestartPolicy: 'Condition Delay MaxAttempts Window',
  Placement: {
    $: 'Constraints MaxReplicas',
    Preferences: { Spread: 'SpreadDescriptor' },
    Platforms: 'Architecture OS',
  },
  Networks: attachment,
} as const;

export const serviceSpec = fieldsOf<ServiceSpec>()({
  $: 'Name Labels',
  TaskTemplate: taskSpec,
  Mode: {
    $: 'Global GlobalJob',
    Replicated: 'Replicas',
    ReplicatedJob: 'MaxConcurrent TotalCompletions',
  },
  UpdateConfig: updateConfig,
  RollbackConfig: updateConfig,
  Networks: attachment,
  EndpointSpec: endpointSpec,
});
