import { each, FIXTURE, type Fixtures, LABELS, type Sample, UNSCHEDULABLE } from './sample.ts';

export const SECOND = 1e9;
export const HEALTH = {
  Test: ['CMD', 'true'],
  Interval: SECOND,
  Timeout: SECOND,
  Retries: 3,
  StartPeriod: SECOND,
  StartInterval: SECOND / 8,
};
export const ULIMITS = [{ Name: 'nofile', Soft: 512, Hard: 1024 }];
export const SYSCTLS = [{ 'net.core.somaxconn': '512' }, { 'net.ipv4.conf.v1000.forwarding': '0' }];
export const MOUNTS = [
  {
    Type: 'bind',
    Source: '/run/swarm',
    Target: '/bind1000',
    ReadOnly: true,
    Consistency: 'default',
    BindOptions: {
      Propagation: 'rprivate',
      NonRecursive: false,
      CreateMountpoint: false,
      ReadOnlyNonRecursive: false,
      ReadOnlyForceRecursive: false,
    },
  },
  {
    Type: 'volume',
    Source: 'volume',
    Target: '/volume1000',
    VolumeOptions: {
      NoCopy: true,
      Labels: LABELS,
      Subpath: '.',
      DriverConfig: { Name: 'local', Options: {} },
    },
  },
  {
    Type: 'tmpfs',
    Target: '/tmpfs1000',
    TmpfsOptions: { SizeBytes: 65_536, Mode: 0o755, Options: [['noexec']] },
  },
];
export const LOG_OPTIONS = { 'max-size': '1m', 'max-file': '2', tag: 'tag', 'env-regex': '.*' };
export const REGISTRY_AUTH = {
  username: 'user',
  password: 'password',
  auth: btoa('user:password'),
  identitytoken: 'token',
  registrytoken: 'token',
  serveraddress: 'registry.invalid',
};

const FILE = { Name: 'file1000', UID: '0', GID: '0', Mode: 0o444 };
const UPDATE = {
  Parallelism: 1,
  Delay: SECOND,
  FailureAction: 'pause',
  Monitor: SECOND,
  MaxFailureRatio: 0.5,
  Order: 'stop-first',
};
const ATTACHMENTS = [{ Target: FIXTURE, Aliases: ['alias1000'], DriverOpts: LABELS }];
const GENERIC = [
  { DiscreteResourceSpec: { Kind: 'gpu1000', Value: 1 } },
  { NamedResourceSpec: { Kind: 'gpu1000', Value: 'one' } },
];

const task = (TaskTemplate: object) => ({ TaskTemplate });
const container = (ContainerSpec: object) => task({ ContainerSpec });

export function serviceSamples(fixtures: Fixtures): Sample[] {
  const pending = { body: task({ Placement: UNSCHEDULABLE }) };
  const amounts = { NanoCPUs: SECOND / 2, MemoryBytes: 2 ** 26 };
  return [
    ...each({ Name: 'subject', Labels: LABELS, UpdateConfig: UPDATE, RollbackConfig: UPDATE }),
    ...[
      { Replicated: { Replicas: 2 } },
      { ReplicatedJob: { MaxConcurrent: 2, TotalCompletions: 4 } },
    ].map((Mode) => ({ body: { Mode }, context: pending })),
    { body: { Networks: ATTACHMENTS } },
    {
      body: {
        EndpointSpec: {
          Mode: 'vip',
          Ports: [
            {
              Name: 'port1000',
              Protocol: 'tcp',
              TargetPort: 1000,
              PublishedPort: 1000,
              PublishMode: 'ingress',
              ProxyProtocol: 0,
              HostAddresses: ['eth1000'],
              Allow: ['10.0.0.0/8'],
            },
          ],
        },
      },
    },
    ...each(
      {
        Runtime: 'container',
        ForceUpdate: 1,
        Sidecars: [
          { Name: 'first', ContainerSpec: { Image: fixtures.image } },
          {
            Name: 'side',
            ContainerSpec: { Image: fixtures.image },
            Completion: 'allowed',
            AwaitsMain: true,
            Awaits: ['first'],
          },
        ],
        Networks: ATTACHMENTS,
        LogDriver: { Name: 'json-file', Options: LOG_OPTIONS },
        RestartPolicy: { Condition: 'any', Delay: SECOND, MaxAttempts: 2, Window: SECOND },
        Resources: {
          Limits: { ...amounts, Pids: 100 },
          Reservations: amounts,
          SwapBytes: 0,
          MemorySwappiness: 10,
        },
        Placement: {
          Constraints: ['node.labels.zone1000!=a'],
          Preferences: [{ Spread: { SpreadDescriptor: 'node.labels.zone1000' } }],
          Platforms: [
            { Architecture: process.arch === 'x64' ? 'amd64' : process.arch, OS: 'linux' },
          ],
          MaxReplicas: 2,
        },
      },
      task,
    ),
    ...GENERIC.flatMap((one) =>
      ['Limits', 'Reservations'].map((kind) => ({
        body: task({ Resources: { [kind]: { GenericResources: [one] } } }),
      })),
    ),
    ...containerSpecSamples(fixtures),
    { headers: { 'x-registry-auth': REGISTRY_AUTH } },
  ];
}

function containerSpecSamples({ address, configId, image, secretId }: Fixtures): Sample[] {
  const privileges = (Privileges: object) => container({ Privileges });
  return [
    ...each(
      {
        Image: image,
        Labels: LABELS,
        Command: ['sleep'],
        Args: ['1000'],
        Hostname: 'host',
        Env: ['KEY1000=value'],
        Dir: '/tmp',
        User: '1',
        Groups: ['1000'],
        StopSignal: 'SIGKILL',
        StopGracePeriod: SECOND,
        Healthcheck: HEALTH,
        Hosts: [`${address} host1000`],
        DNSConfig: { Nameservers: [address], Search: ['d1000.test'], Options: ['ndots:1'] },
        Secrets: [{ SecretID: secretId, SecretName: FIXTURE, File: FILE }],
        Configs: [{ ConfigID: configId, ConfigName: FIXTURE, File: FILE }],
        Isolation: 'default',
        CapabilityAdd: ['CAP_CHOWN'],
        CapabilityDrop: ['CAP_KILL'],
        Ulimits: ULIMITS,
        OomScoreAdj: 1,
      },
      container,
    ),
    ...SYSCTLS.map((Sysctls) => ({ body: container({ Sysctls }) })),
    ...MOUNTS.map((mount) => ({ body: container({ Mounts: [mount] }) })),
    ...each(
      {
        SELinuxContext: { User: 'user', Role: 'role', Type: 'type', Level: 's0' },
        Seccomp: { Mode: 'custom', Profile: btoa('{"defaultAction":"SCMP_ACT_ALLOW"}  ') },
        AppArmor: { Mode: 'default' },
      },
      privileges,
    ),
    ...each({ File: 'file', Registry: 'key', Config: configId }, (CredentialSpec) =>
      privileges({ CredentialSpec }),
    ),
  ];
}
