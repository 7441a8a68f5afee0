import { serviceViolations } from '../../../../manager/admission/service/spec.ts';
import { refuseNew } from '../../../../manager/admission/violations.ts';
import {
  type ContainerSpec,
  EndpointSpec_ResolutionMode,
  Mount_MountType,
  SeccompOpts_SeccompMode as SeccompMode,
  type TaskSpec,
} from '../../../../proto/gen/swarm/specs.ts';
import {
  type GenericResource,
  type PortConfig,
  PortConfig_Protocol,
  PortConfig_PublishMode,
} from '../../../../proto/gen/swarm/types.ts';
import { serviceSpec } from '../control-fixture.ts';
import { run } from './cases.ts';

const service = (partial: Parameters<typeof serviceSpec>[1], name = 'web') => {
  return () => refuseNew(serviceViolations(serviceSpec(name, partial)));
};

const task = (partial: Parameters<typeof TaskSpec.fromPartial>[0]) => {
  const runtime = { $case: 'container' as const, container: { image: 'busybox' } };
  return service({ task: { runtime, ...partial } });
};

const container = (partial: Parameters<typeof ContainerSpec.fromPartial>[0]) => {
  const spec = { image: 'busybox', ...partial };
  return service({ task: { runtime: { $case: 'container', container: spec } } });
};

const ports = (...list: [target: number, published: number, mode?: PortConfig_PublishMode][]) =>
  service({
    endpoint: {
      ports: list.map(([targetPort, publishedPort, publishMode]) => ({
        targetPort,
        publishedPort,
        publishMode,
      })),
    },
  });

const proxied = (port: Partial<PortConfig>) =>
  service({ endpoint: { ports: [{ targetPort: 80, proxyProtocol: 2, ...port }] } });

const DNS = 'name must be valid as a DNS name component';

run([
  ['a simple service', service({})],
  ['a name of 63 characters', service({}, 'a'.repeat(63))],
  ['no name', service({}, ''), 'meta: name must be provided'],
  ['a name of 64 characters', service({}, 'a'.repeat(64)), 'name must be 63 characters or fewer'],
  ['a name with a dot', service({}, 'my.web'), DNS],
  ['a name that ends with a dash', service({}, 'web-'), DNS],
  ['a name with a space', service({}, 'my web'), DNS],
  [
    'a service without a mode',
    service({ mode: undefined }),
    'the service has no mode: specify replicated, global or a job mode',
  ],
  ['a service without a task', service({ task: {} }), 'TaskSpec: missing runtime'],
  [
    'an attachment as a service',
    service({ task: { runtime: { $case: 'attachment', attachment: {} } } }),
    'TaskSpec: the tasks of a service run containers, not "attachment"',
  ],
  [
    'a job with an update config',
    service({ mode: { $case: 'globalJob', globalJob: {} }, update: {} }),
    'Jobs may not have an update config',
  ],
  [
    'an update delay below zero',
    service({ update: { delay: { seconds: -1 } } }),
    'TaskSpec: update-delay cannot be negative',
  ],
  [
    'a failure ratio above one',
    service({ rollback: { maxFailureRatio: 1.5 } }),
    'TaskSpec: rollback-maxfailureratio cannot be less than 0 or bigger than 1',
  ],
]);

const generic = (type: 'named' | 'discrete', value: string | number) => ({
  resource: { $case: type, [type]: { kind: 'gpu', value } } as GenericResource['resource'],
});

run([
  ['0.001 CPU', task({ resources: { limits: { nanoCpus: 1_000_000 } } })],
  [
    '0.0001 CPU',
    task({ resources: { limits: { nanoCpus: 100_000 } } }),
    'invalid cpu value 0.0001: Must be at least 0.001',
  ],
  ['4 MiB', task({ resources: { reservations: { memoryBytes: 4 << 20 } } })],
  [
    'less memory than 4 MiB',
    task({ resources: { reservations: { memoryBytes: 1000 } } }),
    'invalid memory value 1000: Must be at least 4MiB',
  ],
  [
    'a restart delay below zero',
    task({ restart: { delay: { seconds: -5 } } }),
    'TaskSpec: restart-delay cannot be negative',
  ],
  [
    'a number of generic resources',
    task({ resources: { reservations: { generic: [generic('discrete', 2)] } } }),
  ],
  [
    'a generic resource by its name',
    task({ resources: { reservations: { generic: [generic('named', 'GPU-1')] } } }),
    'invalid generic-resource request `gpu=GPU-1`, Named Generic Resources is not supported for service create or update',
  ],
  ['two constraints', task({ placement: { constraints: ['node.role==worker', 'a.b != c d'] } })],
  [
    'a constraint without an operator',
    task({ placement: { constraints: ['node.role=worker'] } }),
    'constraint expected one operator from ==, !=',
  ],
  [
    'a preference for something that nodes do not have',
    task({
      placement: {
        preferences: [{ preference: { $case: 'spread', spread: { spreadDescriptor: 'x' } } }],
      },
    }),
    'invalid placement preference "x": spread over node.labels.X, engine.labels.X, node.id, node.hostname or another attribute that constraints support',
  ],
]);

for (const image of [
  'busybox',
  'busybox:1.36',
  'library/busybox',
  'localhost:5000/team/app_x:v1.0-rc.1',
  `registry.example.com/a/b/c@sha256:${'a'.repeat(64)}`,
  '[::1]:5000/app',
]) {
  run([[`image ${image}`, container({ image })]]);
}
for (const image of ['Busybox', 'busy box', 'busybox:', '/busybox', 'busybox@sha256:12', 'a//b']) {
  const message = `ContainerSpec: "${image}" is not a valid repository/tag`;
  run([[`image ${image}`, container({ image }), message]]);
}

const seccomp = (text: string) => ({
  seccomp: { mode: SeccompMode.CUSTOM, profile: Buffer.from(text) },
});

const secret = (secretName: string, name: string) => ({
  secretId: `${secretName}-id`,
  secretName,
  file: { name, uid: '0', gid: '0', mode: 0o444 },
});

const volume = (source: string, options: Record<string, string> = {}) => ({
  type: Mount_MountType.VOLUME,
  source,
  target: '/x',
  volumeOptions: { driverConfig: { name: 'local', options } },
});

run([
  [
    'placeholders for all that a node knows',
    service({
      annotations: { name: 'web', labels: { tier: 'front' } },
      task: {
        runtime: {
          $case: 'container',
          container: {
            image: 'busybox',
            hostname: '{{.Node.Hostname}}',
            env: ['A={{.Service.Labels.tier}}-{{.Task.Slot}}', '{{not a value'],
            mounts: [volume('{{.Service.Name}}', { o: 'addr={{.Node.Platform.OS}}' })],
          },
        },
      },
    }),
  ],
  [
    'a hostname with an unknown placeholder',
    container({ hostname: '{{.Node.Nope}}' }),
    'expanding hostname failed: template "{{.Node.Nope}}" cannot be expanded: there is no field "Nope" in ".Node.Nope"',
  ],
  [
    'a variable with a placeholder that does not end',
    container({ env: ['A=1', 'B={{.Task.Slot'] }),
    'expanding env failed: template "{{.Task.Slot" cannot be expanded: unclosed action in "{{.Task.Slot"',
  ],
  [
    'a mount with an unknown function',
    container({ mounts: [volume('v', { o: '{{shout "a"}}' })] }),
    'expanding mounts failed: template "{{shout "a"}}" cannot be expanded: function "shout" not defined',
  ],
  ['no image', container({ image: '' }), 'ContainerSpec: image reference must be provided'],
  ['SELinux off', container({ privileges: { selinuxContext: { disable: true, user: 'u' } } })],
  ['a seccomp profile', container({ privileges: seccomp('{"defaultAction":"SCMP_ACT_ALLOW"}') })],
  [
    'a seccomp profile without action',
    container({ privileges: seccomp('{}') }),
    'Decoding seccomp profile failed: invalid JSON: profile.defaultAction must be an action, e.g. SCMP_ACT_ERRNO, found nothing',
  ],
  [
    'two mounts in one place',
    container({
      mounts: [
        { type: Mount_MountType.VOLUME, source: 'a', target: '/x' },
        { type: Mount_MountType.VOLUME, source: 'b', target: '/x' },
      ],
    }),
    'ContainerSpec: duplicate mount point: /x',
  ],
  [
    'a bind mount of a relative path',
    container({ mounts: [{ type: Mount_MountType.BIND, source: 'a', target: '/x' }] }),
    'invalid bind mount source, must be an absolute path: a',
  ],
  [
    'a mount on a relative path',
    container({ mounts: [{ type: Mount_MountType.VOLUME, source: 'a', target: 'x' }] }),
    'invalid mount target, must be an absolute path: x',
  ],
  [
    'a health check every microsecond',
    container({ healthcheck: { interval: { seconds: 0, nanos: 1000 } } }),
    'ContainerSpec: Interval in HealthConfig cannot be less than 1ms',
  ],
  ['two secrets', container({ secrets: [secret('a', 't'), secret('b', 'u')] })],
  [
    'two secrets in one file',
    container({ secrets: [secret('a', 't'), secret('b', 't')] }),
    "secret references 'a' and 'b' have a conflicting target: 't'",
  ],
  [
    'a secret without a file',
    container({ secrets: [{ secretId: 'i', secretName: 'n' }] }),
    'malformed file secret reference, no target file name provided',
  ],
  ['a secret that leaves its directory', container({ secrets: [secret('a', '../app/key')] })],
  ['a hostname with placeholders', container({ hostname: '{{ .Service.Name }}-{{.Task.Slot}}' })],
  [
    'a hostname that adds a line',
    container({ hostname: '{{.Task.Slot}}\nb' }),
    'invalid hostname format: "\\nb": must be at most 64 bytes, without spaces or control characters',
  ],
  ['another host with two names', container({ hosts: ['10.0.0.1 db cache'] })],
  [
    'another host with a name for its address',
    container({ hosts: ['db cache'] }),
    'invalid IP address in add-host: "db"',
  ],
  [
    'a DNS server by its name',
    container({ dnsConfig: { nameservers: ['dns'] } }),
    'invalid DNS server: "dns" is not an IP address',
  ],
  [
    'a sysctl outside of its own',
    container({ sysctls: { 'net/../vm/x': '1' } }),
    '"net/../vm/x" is not a valid sysctl name',
  ],
  [
    'an alias with a space',
    service({ networks: [{ target: 'net', aliases: ['a b'] }] }),
    'invalid network alias "a b": must be at most 253 characters, without spaces or control characters',
  ],
]);

const { HOST } = PortConfig_PublishMode;

run([
  ['one port', ports([80, 8080])],
  ['a port chosen by the swarm, twice', ports([80, 0], [81, 0])],
  [
    'one port in both modes',
    ports([80, 8080], [80, 8080, HOST]),
    'EndpointSpec: duplicate published ports provided',
  ],
  [
    'one port twice',
    ports([80, 8080], [81, 8080]),
    'EndpointSpec: duplicate published ports provided',
  ],
  [
    'a target port above 65535',
    ports([70_000, 80]),
    'EndpointSpec: invalid target port 70000: must be between 1 and 65535',
  ],
  ['a port with the PROXY protocol', proxied({})],
  [
    'a port of UDP with the PROXY protocol',
    proxied({ protocol: PortConfig_Protocol.UDP }),
    'port 80 cannot use the PROXY protocol: it is supported for TCP only',
  ],
  [
    'a host port with the PROXY protocol',
    proxied({ publishMode: HOST }),
    'port 80 cannot use the PROXY protocol in host mode: there is no proxy to write the header',
  ],
  [
    'an ingress port with dnsrr',
    service({
      endpoint: { mode: EndpointSpec_ResolutionMode.DNSRR, ports: [{ targetPort: 80 }] },
    }),
    "EndpointSpec: port published with ingress mode can't be used with dnsrr mode",
  ],
  [
    'a host port with dnsrr',
    service({
      endpoint: {
        mode: EndpointSpec_ResolutionMode.DNSRR,
        ports: [{ targetPort: 80, publishMode: HOST }],
      },
    }),
  ],
]);
