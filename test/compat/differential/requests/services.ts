import type { Body } from '../fields.ts';
import { createdCases } from './created.ts';

/** None of the tasks finds a node, so nothing is started. */
const minimal = {
  Name: 'web',
  TaskTemplate: {
    ContainerSpec: { Image: 'busybox:latest' },
    Placement: { Constraints: ['node.labels.none==such'] },
  },
  Mode: { Replicated: { Replicas: 0 } },
};

const SPEC = 'TaskTemplate.ContainerSpec';

const container: Body = {
  minimal,
  fields: {
    [SPEC]: [{ Image: 'busybox' }],
    [`${SPEC}.Args`]: [['true']],
    [`${SPEC}.CapabilityAdd`]: [['CAP_NET_ADMIN'], ['net_admin'], ['BOGUS']],
    [`${SPEC}.CapabilityDrop`]: [['CAP_NET_RAW'], ['BOGUS']],
    [`${SPEC}.Command`]: [['sh']],
    [`${SPEC}.DNSConfig`]: [{}, { Nameservers: ['x'] }],
    [`${SPEC}.DNSConfig.Nameservers`]: [['203.0.113.53']],
    [`${SPEC}.DNSConfig.Options`]: [['ndots:1']],
    [`${SPEC}.DNSConfig.Search`]: [['example.org']],
    [`${SPEC}.Dir`]: ['/tmp', 'tmp'],
    [`${SPEC}.Env`]: [['A=1', 'B'], ['=1']],
    [`${SPEC}.Groups`]: [['nogroup']],
    [`${SPEC}.Healthcheck`]: [{}, { Test: ['BOGUS'] }, { Interval: 1 }],
    [`${SPEC}.Healthcheck.Interval`]: [5e9],
    [`${SPEC}.Healthcheck.Retries`]: [3],
    [`${SPEC}.Healthcheck.Test`]: [['CMD', 'true']],
    [`${SPEC}.Hostname`]: ['web', 'a b', '{{.Node.Hostname}}', '{{.Bogus}}'],
    [`${SPEC}.Hosts`]: [['203.0.113.1 a'], ['a']],
    [`${SPEC}.Image`]: ['busybox', 'Busybox', 'busybox:', 'busybox@sha256:12'],
    [`${SPEC}.Init`]: [true],
    [`${SPEC}.Isolation`]: ['default', 'hyperv', 'bogus'],
    [`${SPEC}.Labels`]: [{ a: 'b' }],
    [`${SPEC}.OpenStdin`]: [true],
    [`${SPEC}.ReadOnly`]: [true],
    [`${SPEC}.StopGracePeriod`]: [5e9],
    [`${SPEC}.StopSignal`]: ['SIGINT', 'BOGUS'],
    [`${SPEC}.Sysctls`]: [{ 'net.ipv4.ip_forward': '1' }, { 'vm.swappiness': '1' }],
    [`${SPEC}.TTY`]: [true],
    [`${SPEC}.Ulimits`]: [
      [{ Name: 'nofile', Soft: 10, Hard: 20 }],
      [{ Name: 'nofile', Soft: 20, Hard: 10 }],
      [{ Name: 'bogus', Soft: 1, Hard: 1 }],
    ],
    [`${SPEC}.User`]: ['nobody'],
  },
};

const privileges: Body = {
  minimal,
  fields: {
    [`${SPEC}.Privileges`]: [{}],
    [`${SPEC}.Privileges.AppArmor`]: [{}, { Mode: 'disabled' }, { Mode: 'bogus' }],
    [`${SPEC}.Privileges.CredentialSpec`]: [{ File: 'a' }, {}, { File: 'a', Registry: 'b' }],
    [`${SPEC}.Privileges.NoNewPrivileges`]: [true],
    [`${SPEC}.Privileges.SELinuxContext`]: [{ Disable: true }, { User: 'u', Level: 'l' }],
    [`${SPEC}.Privileges.Seccomp`]: [
      {},
      { Mode: 'unconfined' },
      { Mode: 'bogus' },
      { Mode: 'custom' },
      { Mode: 'default', Profile: 'e30=' },
    ],
  },
};

const references: Body = {
  minimal: {
    ...minimal,
    TaskTemplate: {
      ...minimal.TaskTemplate,
      ContainerSpec: {
        Image: 'busybox:latest',
        Mounts: [{ Type: 'volume', Source: 'data', Target: '/mnt' }],
        Secrets: [
          {
            SecretID: '<secret>',
            SecretName: 'shared-secret',
            File: { Name: 's', UID: '0', GID: '0', Mode: 292 },
          },
        ],
        Configs: [
          {
            ConfigID: '<config>',
            ConfigName: 'shared-config',
            File: { Name: '/c', UID: '0', GID: '0', Mode: 292 },
          },
        ],
      },
    },
  },
  fields: {
    [`${SPEC}.Configs.0.ConfigID`]: ['<config>', 'nothing'],
    [`${SPEC}.Configs.0.ConfigName`]: ['shared-config', 'other'],
    [`${SPEC}.Configs.0.File`]: [{ Name: '/d' }, { Name: '' }],
    [`${SPEC}.Configs.0.Runtime`]: [{}],
    [`${SPEC}.Mounts.0.BindOptions`]: [{ Propagation: 'shared' }, { Propagation: 'bogus' }],
    [`${SPEC}.Mounts.0.Consistency`]: ['cached', 'bogus'],
    [`${SPEC}.Mounts.0.ReadOnly`]: [true],
    [`${SPEC}.Mounts.0.Source`]: ['other', '/tmp'],
    [`${SPEC}.Mounts.0.Target`]: ['/data', 'data'],
    [`${SPEC}.Mounts.0.TmpfsOptions`]: [{ SizeBytes: 1_000, Mode: 448 }],
    [`${SPEC}.Mounts.0.Type`]: ['tmpfs', 'bind', 'bogus', 'npipe'],
    [`${SPEC}.Mounts.0.VolumeOptions`]: [{ NoCopy: true, Labels: { a: 'b' } }],
    [`${SPEC}.Secrets.0.File`]: [{ Name: 't' }, { Name: '' }],
    [`${SPEC}.Secrets.0.File.Mode`]: [256, 8e9],
    [`${SPEC}.Secrets.0.SecretID`]: ['<secret>', 'nothing'],
    [`${SPEC}.Secrets.0.SecretName`]: ['shared-secret', 'other'],
  },
};

const task: Body = {
  minimal,
  fields: {
    TaskTemplate: [{ ContainerSpec: { Image: 'busybox' } }],
    'TaskTemplate.ForceUpdate': [3],
    'TaskTemplate.LogDriver': [
      { Name: 'json-file', Options: { 'max-size': '1m' } },
      { Name: 'local' },
    ],
    'TaskTemplate.Networks': [
      [{ Target: 'shared-overlay', Aliases: ['a'] }],
      [{ Target: 'nothing' }],
    ],
    'TaskTemplate.Placement': [{}],
    'TaskTemplate.Placement.Constraints': [['node.role==manager'], ['bogus'], ['node.bogus==a']],
    'TaskTemplate.Placement.MaxReplicas': [3],
    'TaskTemplate.Placement.Platforms': [[{ Architecture: 'x86_64', OS: 'linux' }]],
    'TaskTemplate.Placement.Preferences': [
      [{ Spread: { SpreadDescriptor: 'node.labels.a' } }],
      [{}],
      [{ Spread: { SpreadDescriptor: 'bogus' } }],
    ],
    'TaskTemplate.Resources': [{}],
    'TaskTemplate.Resources.Limits': [{}],
    'TaskTemplate.Resources.Limits.MemoryBytes': [64 << 20, 1_000],
    'TaskTemplate.Resources.Limits.NanoCPUs': [500_000_000, 1],
    'TaskTemplate.Resources.Limits.Pids': [100],
    'TaskTemplate.Resources.Reservations': [{}],
    'TaskTemplate.Resources.Reservations.GenericResources': [
      [{ DiscreteResourceSpec: { Kind: 'SSD', Value: 3 } }],
      [{ NamedResourceSpec: { Kind: 'GPU', Value: 'a' } }],
      [{}],
    ],
    'TaskTemplate.Resources.Reservations.MemoryBytes': [64 << 20, 1_000],
    'TaskTemplate.Resources.Reservations.NanoCPUs': [500_000_000, 1],
    'TaskTemplate.RestartPolicy': [{}],
    'TaskTemplate.RestartPolicy.Condition': ['on-failure', 'ANY', 'bogus'],
    'TaskTemplate.RestartPolicy.Delay': [5e9],
    'TaskTemplate.RestartPolicy.MaxAttempts': [3],
    'TaskTemplate.RestartPolicy.Window': [5e9],
    'TaskTemplate.Runtime': ['container', 'plugin', 'bogus'],
  },
};

const updateConfig = (name: string): Body['fields'] => ({
  [name]: [{}],
  [`${name}.Delay`]: [5e9],
  [`${name}.FailureAction`]: ['continue', 'rollback', 'PAUSE', 'bogus'],
  [`${name}.MaxFailureRatio`]: [0.1, 2],
  [`${name}.Monitor`]: [5e9],
  [`${name}.Order`]: ['start-first', 'STOP-FIRST', 'bogus'],
  [`${name}.Parallelism`]: [3],
});

const service: Body = {
  minimal,
  fields: {
    EndpointSpec: [{}],
    'EndpointSpec.Mode': ['dnsrr', 'VIP', 'bogus'],
    'EndpointSpec.Ports': [
      [{ TargetPort: 80, PublishedPort: 8099 }],
      [{ TargetPort: 80, PublishedPort: 70_000 }],
      [{ PublishedPort: 8099 }],
      [{ TargetPort: 80, Protocol: 'bogus' }],
      [{ TargetPort: 80, PublishMode: 'bogus' }],
      [{ Name: 'http', Protocol: 'udp', TargetPort: 80, PublishedPort: 8099, PublishMode: 'host' }],
    ],
    Labels: [{ a: 'b' }],
    Mode: [{ Global: {} }, { GlobalJob: {} }, { Global: {}, Replicated: {} }],
    'Mode.Replicated': [{ Replicas: 0 }],
    'Mode.Replicated.Replicas': [3],
    'Mode.ReplicatedJob': [{ MaxConcurrent: 1 }],
    Name: ['api', 'a b', 'a_b', '-a', 'a'.repeat(64)],
    Networks: [[{ Target: 'shared-overlay' }], [{ Target: 'nothing' }]],
    ...updateConfig('UpdateConfig'),
    ...updateConfig('RollbackConfig'),
  },
};

export const serviceCases = Object.entries({
  container,
  privileges,
  references,
  task,
  service,
}).flatMap(([part, body]) =>
  createdCases({
    name: `service ${part}`,
    create: '/services/create',
    object: '/services/<id>',
    id: 'ID',
    body,
    awaits: allocatedField,
  }),
);

function allocatedField(body: object): string | undefined {
  const text = JSON.stringify(body);
  if (/"Ports":\[\{/i.test(text)) return 'Endpoint.Ports.0';
  return /"Networks":\[\{/i.test(text) ? 'Endpoint.VirtualIPs.0' : undefined;
}
