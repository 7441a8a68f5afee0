import assert from 'node:assert/strict';
import type { Api } from '../../bench/support/api.ts';
import { converges, image } from '../../e2e/lab.ts';

/** Objects with as many fields set as every release accepts, since unset fields are often omitted. */
const SECOND = 1_000_000_000;
const Labels = { tier: 'test' };
const Healthcheck = {
  Test: ['CMD', 'true'],
  Interval: SECOND,
  Timeout: 60 * SECOND,
  Retries: 9,
  StartPeriod: SECOND,
};
const Ulimits = [{ Name: 'nofile', Soft: 1024, Hard: 1024 }];
const Sysctls = { 'net.core.somaxconn': '256' };
const UPDATE = {
  Parallelism: 2,
  Delay: 1,
  FailureAction: 'pause',
  Monitor: 1,
  MaxFailureRatio: 0.5,
  Order: 'stop-first',
};

export const NETWORK = {
  Name: 'app',
  Driver: 'overlay',
  Attachable: true,
  Labels,
  Options: { 'com.docker.network.driver.mtu': '1400' },
  IPAM: { Config: [{ Subnet: '10.9.0.0/24', IPRange: '10.9.0.0/25', Gateway: '10.9.0.1' }] },
};

export const VOLUME = { Name: 'data', Labels };

export const payload = (Name: string) => ({ Name, Labels, Data: btoa('content') });

export function webService(SecretID: string, ConfigID: string): object {
  const file = (Name: string) => ({ Name, UID: '0', GID: '0', Mode: 0o444 });
  return {
    Name: 'web',
    Labels,
    Mode: { Replicated: { Replicas: 2 } },
    UpdateConfig: UPDATE,
    RollbackConfig: UPDATE,
    EndpointSpec: { Ports: [{ Name: 'http', TargetPort: 80, PublishedPort: 8080 }] },
    TaskTemplate: {
      ContainerSpec: {
        Image: image('nginx'),
        Labels,
        Hostname: 'web',
        Env: ['A=1'],
        Dir: '/www',
        User: '0',
        Groups: ['10'],
        Init: true,
        StopSignal: 'SIGTERM',
        StopGracePeriod: SECOND,
        Healthcheck,
        Hosts: ['10.1.1.1 db'],
        DNSConfig: { Nameservers: ['127.0.0.1'], Search: ['test'], Options: ['ndots:1'] },
        Secrets: [{ SecretID, SecretName: 'key', File: file('key') }],
        Configs: [{ ConfigID, ConfigName: 'site', File: file('/site') }],
        Sysctls,
        Ulimits,
        CapabilityAdd: ['CAP_NET_ADMIN'],
        CapabilityDrop: ['CAP_MKNOD'],
        Mounts: [
          { Type: 'volume', Source: 'web', Target: '/a', VolumeOptions: { NoCopy: true, Labels } },
          { Type: 'tmpfs', Target: '/b', TmpfsOptions: { SizeBytes: 65_536, Mode: 0o700 } },
          {
            Type: 'bind',
            Source: '/etc/hostname',
            Target: '/c',
            ReadOnly: true,
            BindOptions: { Propagation: 'rprivate' },
          },
        ],
      },
      Resources: {
        Limits: { NanoCPUs: SECOND, MemoryBytes: 1 << 26, Pids: 100 },
        Reservations: { NanoCPUs: SECOND / 100, MemoryBytes: 1 << 23 },
      },
      RestartPolicy: { Condition: 'any', Delay: SECOND, MaxAttempts: 9, Window: SECOND },
      Placement: {
        Constraints: ['node.platform.os==linux'],
        Preferences: [{ Spread: { SpreadDescriptor: 'node.labels.zone' } }],
        Platforms: [{ OS: 'linux' }],
        MaxReplicas: 1,
      },
      Networks: [{ Target: 'app', Aliases: ['www'] }],
      LogDriver: { Name: 'json-file', Options: { 'max-size': '1m' } },
    },
  };
}

/** No node matches, so its tasks stay pending with an error. */
export const pendingService = (Name: string, Mode: object) => ({
  Name,
  Mode,
  EndpointSpec: { Mode: 'dnsrr' },
  TaskTemplate: {
    ContainerSpec: { Image: image('busybox'), Command: ['true'], Args: ['x'], TTY: true },
    Placement: { Constraints: ['node.labels.zone==none'] },
  },
});

export const PINNED_SERVICE = {
  Name: 'pinned',
  TaskTemplate: {
    ContainerSpec: {
      Image: image('nginx'),
      Mounts: [{ Type: 'volume', Source: 'kept', Target: '/kept' }],
    },
  },
};

/** Uses fields of feature level 4. */
export const uploadsService = (Command?: string[]) => ({
  Name: 'uploads',
  UpdateConfig: { Order: 'start-first', FailureAction: 'pause' },
  EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8082, Allow: ['192.0.2.0/24'] }] },
  TaskTemplate: {
    ContainerSpec: {
      Image: image('nginx'),
      Command,
      StopSignal: 'SIGKILL',
      Mounts: [
        {
          Type: 'volume',
          Source: 'uploads',
          Target: '/uploads',
          VolumeOptions: { Labels: { 'swarm.volume.writers': 'many' } },
        },
      ],
    },
    Placement: { Constraints: ['node.role==manager'] },
  },
});

const routedService = (Name: string, policy: object, container: object) => ({
  Name,
  Labels: { 'swarm.routes': `host=${Name}.test,port=80`, ...policy },
  TaskTemplate: {
    ContainerSpec: { Image: image('nginx'), StopSignal: 'SIGKILL', ...container },
    Placement: { Constraints: ['node.role==manager'] },
  },
});

export const canaryService = (revision: number) =>
  routedService(
    'canary',
    { 'swarm.canary': 'steps=50,interval=5s,manual' },
    { Env: [`REVISION=${revision}`] },
  );

export const SLEEPING_SERVICE = routedService(
  'sleeper',
  { 'swarm.autoscale': 'min=0,max=2,rps=50,idle=5s' },
  {},
);

export const CONTAINER = {
  Image: image('nginx'),
  Labels,
  Env: ['A=1'],
  Healthcheck,
  StopSignal: 'SIGTERM',
  StopTimeout: 1,
  ExposedPorts: { '80/tcp': {} },
  HostConfig: {
    NetworkMode: 'app',
    Binds: ['data:/data'],
    Mounts: [{ Type: 'tmpfs', Target: '/b' }],
    PortBindings: { '80/tcp': [{ HostPort: '8081' }] },
    RestartPolicy: { Name: 'on-failure', MaximumRetryCount: 1 },
    Memory: 1 << 26,
    Sysctls,
    Ulimits,
  },
};

/** Waits until the JSON of `GET path` matches `pattern` at least `count` times. */
export function waitFor(api: Api, path: string, pattern: RegExp, count = 1): Promise<void> {
  return converges(async () => {
    const text = JSON.stringify(await api.call('GET', path));
    const matches = text.match(new RegExp(pattern, 'g')) ?? [];
    assert.ok(matches.length >= count, `GET ${path} lacks ${pattern}: ${text}`);
  });
}
