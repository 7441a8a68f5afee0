import type * as Api from '../../../common/api/docker/objects.ts';
import { AUTOSCALE, CANARY, ROUTES } from './flags.ts';

const SECOND = 1e9;
const File = { Name: 'f', UID: '1', GID: '2', Mode: 0o400 };
const labels = { k: 'v' };
const network = { Target: 'net1', Aliases: ['a'], DriverOpts: labels };

const MOUNTS: Api.Mount[] = [
  {
    Type: 'bind',
    Source: '/a',
    Target: '/a',
    ReadOnly: true,
    Consistency: 'cached',
    BindOptions: {
      Propagation: 'shared',
      NonRecursive: true,
      CreateMountpoint: true,
      ReadOnlyNonRecursive: true,
      ReadOnlyForceRecursive: true,
    },
  },
  {
    Type: 'volume',
    Source: 'b',
    Target: '/b',
    VolumeOptions: {
      NoCopy: true,
      Labels: labels,
      Subpath: 'sub',
      DriverConfig: { Name: 'local', Options: labels },
    },
  },
  {
    Type: 'tmpfs',
    Target: '/c',
    TmpfsOptions: { SizeBytes: 1024, Mode: 0o700, Options: [['noexec']] },
  },
];

const CONTAINER: Required<Api.ContainerSpec> = {
  Image: 'nginx',
  Labels: { ...labels, 'swarm.container.shm-size': '1g' },
  Command: ['sh'],
  Args: ['-c'],
  Hostname: 'h',
  Env: ['A=1'],
  Dir: '/d',
  User: 'u',
  Groups: ['g'],
  Init: true,
  Privileges: {
    CredentialSpec: { File: 'f' },
    SELinuxContext: { Disable: true, User: 'u', Role: 'r', Type: 't', Level: 'l' },
    Seccomp: { Mode: 'custom', Profile: btoa('{}') },
    AppArmor: { Mode: 'disabled' },
    NoNewPrivileges: true,
  },
  StopSignal: 'SIGINT',
  TTY: true,
  OpenStdin: true,
  ReadOnly: true,
  Mounts: MOUNTS,
  StopGracePeriod: SECOND,
  Healthcheck: {
    Test: ['CMD', 'true'],
    Interval: SECOND,
    Timeout: 2 * SECOND,
    StartPeriod: 3 * SECOND,
    StartInterval: 4 * SECOND,
    Retries: 5,
  },
  Hosts: ['10.0.0.1 db'],
  DNSConfig: { Nameservers: ['10.0.0.2'], Search: ['example'], Options: ['ndots:2'] },
  Secrets: [{ SecretID: 'sec1', SecretName: 's', File }],
  Configs: [
    { ConfigID: 'cfg1', ConfigName: 'c', File },
    { ConfigID: 'cfg2', ConfigName: 'd', Runtime: {} },
  ],
  Isolation: 'process',
  Sysctls: labels,
  CapabilityAdd: ['CAP_NET_ADMIN'],
  CapabilityDrop: ['CAP_CHOWN'],
  Ulimits: [{ Name: 'nofile', Soft: 1, Hard: 2 }],
  OomScoreAdj: 1,
};

const RESOURCES: Required<Api.Resources> = {
  NanoCPUs: 1e9,
  MemoryBytes: 1 << 30,
  GenericResources: [
    { NamedResourceSpec: { Kind: 'gpu', Value: 'a' } },
    { DiscreteResourceSpec: { Kind: 'disk', Value: 1 } },
  ],
};

const UPDATE: Required<Api.UpdateConfig> = {
  Parallelism: 2,
  Delay: SECOND,
  FailureAction: 'continue',
  Monitor: 2 * SECOND,
  MaxFailureRatio: 0.5,
  Order: 'start-first',
};

const PORT: Required<Api.EndpointPort> = {
  Name: 'p',
  Protocol: 'udp',
  TargetPort: 80,
  PublishedPort: 8080,
  PublishMode: 'host',
  HostAddresses: ['10.0.0.5'],
  PreferLocal: true,
  ProxyProtocol: 2,
  Allow: ['10.0.0.0/8'],
};

const FULL: Required<Api.ServiceSpec> = {
  Name: 'web',
  Labels: {
    ...labels,
    'swarm.routes': ROUTES.join(' '),
    'swarm.canary': CANARY,
    'swarm.autoscale': AUTOSCALE,
  },
  TaskTemplate: {
    ContainerSpec: CONTAINER,
    Resources: {
      Limits: { ...RESOURCES, Pids: 9 },
      Reservations: RESOURCES,
      SwapBytes: 1024,
      MemorySwappiness: 10,
    },
    RestartPolicy: { Condition: 'any', Delay: SECOND, MaxAttempts: 2, Window: 3 * SECOND },
    Placement: {
      Constraints: ['node.role==worker'],
      Preferences: [{ Spread: { SpreadDescriptor: 'node.labels.a' } }],
      Platforms: [{ Architecture: 'amd64', OS: 'linux' }],
      MaxReplicas: 1,
    },
    Networks: [network],
    LogDriver: { Name: 'json-file', Options: { tag: 'v' } },
    ForceUpdate: 1,
    Sidecars: [
      {
        Name: 'v',
        ContainerSpec: { Image: 'v' },
        Resources: { Limits: { MemoryBytes: 1 } },
        LogDriver: { Name: 'local' },
        Completion: 'required',
        AwaitsMain: true,
        Awaits: ['v'],
      },
    ],
  },
  Mode: { Replicated: { Replicas: 2 } },
  UpdateConfig: UPDATE,
  RollbackConfig: UPDATE,
  Networks: [network],
  EndpointSpec: { Mode: 'dnsrr', Ports: [PORT] },
};

function variant(Mode: Api.ServiceMode, Privileges: Api.Privileges): Api.ServiceSpec {
  return { Mode, TaskTemplate: { ContainerSpec: { Image: 'nginx', Privileges } } };
}

/** Together these set every field to a value other than its default. They need not be valid. */
export const FULL_SPECS: readonly Api.ServiceSpec[] = [
  FULL,
  { ...FULL, Labels: { 'swarm.autoscale': 'max=2' } },
  variant({ Global: {} }, { CredentialSpec: { Registry: 'r' } }),
  variant({ GlobalJob: {} }, { CredentialSpec: { Config: 'c' } }),
  variant({ ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 3 } }, {}),
];
