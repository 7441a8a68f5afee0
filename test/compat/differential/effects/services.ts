import type { Request } from '../request.ts';
import {
  CGROUP,
  contents,
  ENVIRONMENT,
  ETC,
  mounts,
  owners,
  prints,
  STATUS,
  tries,
  ULIMITS,
  values,
} from './facts.ts';
import { IMAGE, inspect, logs, post, probe, remove, until } from './steps.ts';

const MIB = 1 << 20;

const LABELLED = { filters: '{"label":["probe"]}' };

const base64 = (text: string) => Buffer.from(text).toString('base64');

const DENY_MKDIR = {
  defaultAction: 'SCMP_ACT_ALLOW',
  syscalls: [{ names: ['mkdir', 'mkdirat'], action: 'SCMP_ACT_ERRNO' }],
};

/** Runs one task on the manager to its end, and compares the facts that it prints. */
function task(name: string, container: object, template: object, ...script: string[]): Request[] {
  const filters = JSON.stringify({ label: [`probe=${name}`], status: ['exited'] });
  return [
    // An image ID spares both engines the pull.
    { ...inspect(`/images/${IMAGE}/json`, []), save: { image: 'Id' } },
    post('/services/create', {
      Name: name,
      Labels: { word: 'label' },
      TaskTemplate: {
        ContainerSpec: {
          Image: '<image>',
          Command: ['sh', '-c'],
          Args: [script.join('\n')],
          Labels: { probe: name },
          ...container,
        },
        Placement: { Constraints: ['node.role==manager'] },
        RestartPolicy: { Condition: 'none' },
        ...template,
      },
    }),
    until(inspect('/containers/json', [], { all: '1', filters }), '0.Id'),
    logs('<found>'),
    remove(`/services/${name}`),
  ];
}

function stored(kind: string, text: string): Request {
  const body = {
    Name: 'probe',
    Labels: { probe: '1' },
    Data: base64(text),
    Templating: { Name: 'golang' },
  };
  return { ...post(`/${kind}s/create`, body), save: { [kind]: 'ID' } };
}

/** What the process of a task finds. */
export const serviceProbes = [
  probe(
    'the process settings of a service',
    task(
      'probe-process',
      {
        Hostname: 'web-{{.Task.Slot}}',
        Env: ['A={{index .Service.Labels "word"}}'],
        Dir: '/tmp',
        User: '5:6',
        Groups: ['7'],
        TTY: true,
        Hosts: ['203.0.113.1 db alias'],
        DNSConfig: { Nameservers: ['203.0.113.53'], Search: ['a.example'], Options: ['ndots:2'] },
        Sysctls: { 'net.core.somaxconn': '77' },
        CapabilityAdd: ['CAP_NET_ADMIN'],
        CapabilityDrop: ['CAP_CHOWN'],
        Ulimits: [{ Name: 'nofile', Soft: 100, Hard: 200 }],
        Privileges: {
          NoNewPrivileges: true,
          Seccomp: { Mode: 'custom', Profile: base64(JSON.stringify(DENY_MKDIR)) },
        },
      },
      { Resources: { Limits: { NanoCPUs: 5e8, MemoryBytes: 64 * MIB, Pids: 50 } } },
      ...[STATUS, ENVIRONMENT, ETC, ULIMITS, values('/proc/sys/net/core/somaxconn')],
      ...[tries('mkdir', 'mkdir /tmp/a'), CGROUP],
    ),
  ),
  probe(
    'the mounts of a service',
    stored('secret', 'secret of {{.Service.Name}}\n'),
    stored('config', 'config of {{.Service.Name}}\n'),
    task(
      'probe-mounts',
      {
        ReadOnly: true,
        Secrets: [
          {
            SecretID: '<secret>',
            SecretName: 'probe',
            File: { Name: 's', UID: '5', GID: '6', Mode: 0o440 },
          },
        ],
        Configs: [
          {
            ConfigID: '<config>',
            ConfigName: 'probe',
            File: { Name: '/c', UID: '7', GID: '8', Mode: 0o604 },
          },
        ],
        Mounts: [
          { Type: 'tmpfs', Target: '/m/sized', TmpfsOptions: { SizeBytes: MIB, Mode: 0o750 } },
          {
            Type: 'bind',
            Source: '/dev',
            Target: '/m/flat',
            ReadOnly: true,
            BindOptions: { NonRecursive: true },
          },
          { Type: 'volume', Target: '/www', VolumeOptions: { NoCopy: true } },
          {
            Type: 'volume',
            Target: '/m/inline',
            VolumeOptions: {
              DriverConfig: {
                Name: 'local',
                Options: { type: 'tmpfs', device: 'tmpfs', o: 'size=3m' },
              },
            },
          },
        ],
      },
      {},
      ...[
        contents('/run/secrets/s'),
        contents('/c'),
        owners('/run/secrets /run/secrets/s /c /m/sized'),
      ],
      ...['/a', '/c', '/run/secrets/s'].map((path) => tries(`write ${path}`, `touch ${path}`)),
      ...[mounts('^/m/'), prints('copied', 'ls /www')],
    ),
    inspect('/secrets', ['probe.Spec.Name'], LABELLED),
    inspect('/configs', ['probe.Spec.Name'], LABELLED),
    remove('/secrets/probe'),
    remove('/configs/probe'),
  ),
];
