import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  NodeDescription,
  PortConfig_PublishMode as PublishMode,
} from '../../../../proto/gen/swarm/types.ts';
import { createBody } from '../../../../worker/agent/container/create-body.ts';
import { portStatus } from '../../../../worker/agent/container/readiness/port-status.ts';
import { taskName, templateScope } from '../../../../worker/agent/container/task-context.ts';
import type { Container } from '../../../../worker/engine/types.ts';
import { task } from '../../manager/nodes/dispatcher/objects.ts';

const node = {
  id: 'node-1',
  description: NodeDescription.fromPartial({
    hostname: 'host-1',
    platform: { architecture: 'x86_64', os: 'linux' },
  }),
};

function body(container: object, fields: Parameters<typeof task>[2] = {}) {
  const made = task('t1', 'node-1', {
    serviceId: 'svc-1',
    serviceAnnotations: { name: 'web', labels: { tier: 'front' } },
    ...fields,
    spec: {
      ...fields?.spec,
      runtime: { $case: 'container', container: { image: 'busybox', ...container } },
    },
  });
  const runtime = made.spec?.runtime;
  assert.ok(runtime?.$case === 'container');
  return createBody(made, runtime.container, templateScope(made, node));
}

test('names and labels say whose container it is, and users cannot say otherwise', () => {
  assert.equal(taskName(task('t1', 'node-1')), 'web.1.t1');
  assert.equal(taskName(task('t1', 'node-1', { slot: 0 })), 'web.node-1.t1');
  const labels = { mine: 'yes', 'com.docker.swarm.task.id': 'forged' };
  assert.deepEqual(body({ labels }).Labels, {
    mine: 'yes',
    'com.docker.swarm.task': '',
    'com.docker.swarm.task.id': 't1',
    'com.docker.swarm.task.name': 'web.1.t1',
    'com.docker.swarm.node.id': 'node-1',
    'com.docker.swarm.service.id': 'svc-1',
    'com.docker.swarm.service.name': 'web',
  });
});

test('placeholders are filled in values of the environment, mounts and the host name', () => {
  const made = body({
    hostname: '{{.Service.Name}}-{{.Task.Slot}}',
    env: [
      'A={{.Node.Hostname}}',
      '{{.B}}=x',
      'C={{index .Service.Labels "tier"}}',
      'D',
      'E={{join "-" .Node.Platform.OS .Task.ID}}',
      'F={{index .Service.Labels "none"}}',
    ],
    mounts: [{ type: 1, source: 'data-{{.Task.Slot}}', target: '/{{.Service.ID}}' }],
  });
  assert.equal(made.Hostname, 'web-1');
  assert.deepEqual(made.Env, ['A=host-1', '{{.B}}=x', 'C=front', 'D', 'E=linux-t1', 'F=']);
  assert.equal(made.HostConfig?.Mounts?.[0]?.Source, 'data-1');
  assert.equal(made.HostConfig?.Mounts?.[0]?.Target, '/svc-1');
});

test('a placeholder that nobody knows is refused', () => {
  assert.throws(() => body({ hostname: '{{.Task.Labels.x}}' }), { code: 'SWM_INVALID_ARGUMENT' });
  assert.throws(() => body({ hostname: '{{.Node.' }), { code: 'SWM_INVALID_ARGUMENT' });
});

test('a command replaces the entrypoint, arguments alone do not', () => {
  const both = body({ command: ['/bin/a'], args: ['-x'] });
  assert.deepEqual([both.Entrypoint, both.Cmd], [['/bin/a'], ['-x']]);
  const args = body({ args: ['-x'] });
  assert.deepEqual([args.Entrypoint, args.Cmd], [undefined, ['-x']]);
});

test('limits bound the container, reservations do not', () => {
  const { HostConfig } = body(
    { pidsLimit: 9, ulimits: [{ name: 'nofile', soft: 10, hard: 20 }] },
    {
      spec: {
        resources: {
          limits: { nanoCpus: 5e8, memoryBytes: 1000 },
          reservations: { nanoCpus: 1e9, memoryBytes: 500 },
          swapBytes: 24,
        },
      },
    },
  );
  assert.equal(HostConfig?.NanoCpus, 5e8);
  assert.equal(HostConfig?.Memory, 1000);
  assert.equal(HostConfig?.MemorySwap, 1024);
  assert.equal(HostConfig?.MemoryReservation, undefined);
  assert.equal(HostConfig?.PidsLimit, 9);
  assert.deepEqual(HostConfig?.Ulimits, [{ Name: 'nofile', Soft: 10, Hard: 20 }]);
});

test('generic resources, hosts, capabilities and security options take their Docker form', () => {
  const { Env, HostConfig } = body(
    {
      hosts: ['10.0.0.1 db database', 'nonsense'],
      capabilityAdd: ['CAP_NET_ADMIN'],
      privileges: {
        noNewPrivileges: true,
        seccomp: { mode: 1 },
        apparmor: { mode: 1 },
        selinuxContext: { user: 'u', type: 't' },
        credentialSpec: { source: { $case: 'file', file: 'f' } },
      },
    },
    {
      assignedGenericResources: [
        { resource: { $case: 'named', named: { kind: 'gpu', value: 'a' } } },
        { resource: { $case: 'named', named: { kind: 'gpu', value: 'b' } } },
      ],
    },
  );
  assert.deepEqual(Env, ['DOCKER_RESOURCE_GPU=a,b']);
  assert.deepEqual(HostConfig?.ExtraHosts, ['db:10.0.0.1']);
  assert.deepEqual(HostConfig?.CapAdd, ['CAP_NET_ADMIN']);
  assert.deepEqual(HostConfig?.SecurityOpt, [
    'no-new-privileges=true',
    'seccomp=unconfined',
    'apparmor=unconfined',
  ]);
});

test('host-mode ports are bound on the node, ingress ports are not', () => {
  const endpoint: NonNullable<Parameters<typeof task>[2]>['endpoint'] = {
    ports: [
      { protocol: 0, targetPort: 80, publishedPort: 8080, publishMode: 1 },
      { protocol: 1, targetPort: 53, publishedPort: 0, publishMode: 1 },
      { protocol: 0, targetPort: 443, publishedPort: 8443, publishMode: 0 },
      { targetPort: 81, publishedPort: 81, publishMode: 3, on: { names: ['10.9.0.1'] } },
    ],
  };
  const made = body({}, { endpoint });
  assert.deepEqual(made.HostConfig?.PortBindings, {
    '80/tcp': [{ HostPort: '8080' }],
    '53/udp': [{ HostPort: '' }],
    '81/tcp': [{ HostIp: '10.9.0.1', HostPort: '81', IfPresent: true }],
  });
  assert.deepEqual(Object.keys(made.ExposedPorts ?? {}), ['80/tcp', '53/udp', '443/tcp', '81/tcp']);
});

test('a health check keeps its times in nanoseconds', () => {
  const { Healthcheck } = body({
    healthcheck: { test: ['CMD', 'x'], interval: { seconds: 1, nanos: 5e8 }, retries: 3 },
  });
  assert.deepEqual(Healthcheck, {
    Test: ['CMD', 'x'],
    Interval: 1_500_000_000,
    Timeout: 0,
    StartPeriod: 0,
    StartInterval: 0,
    Retries: 3,
  });
});

test('the network mode names the network of the node that the task has', () => {
  const modeOn = (...networks: [name: string, driver: string][]) => {
    const attached = networks.map(([name, driver]) => ({
      network: {
        id: `${name}-id`,
        spec: { annotations: { name }, driverConfig: { name: driver } },
      },
    }));
    return body({}, { networks: attached }).HostConfig?.NetworkMode;
  };
  assert.equal(modeOn(), 'default');
  assert.equal(modeOn(['host', 'host']), 'host');
  assert.equal(modeOn(['bridge', 'bridge']), 'bridge');
  assert.equal(modeOn(['back', 'overlay']), '');
  assert.equal(modeOn(['back', 'overlay'], ['bridge', 'bridge']), 'bridge');
});

test('a port of a task on the network host is the one that it listens on', () => {
  const port = { targetPort: 80, publishedPort: 0, publishMode: PublishMode.HOST };
  const made = task('t1', 'node-1', { endpoint: { ports: [port] } });
  const published = (status: string) => {
    const container = { hostConfig: { NetworkMode: 'host' }, state: { status }, ports: [] };
    return portStatus(made, container as unknown as Container)?.ports.map((p) => p.publishedPort);
  };
  assert.deepEqual([published('running'), published('exited')], [[80], []]);
});

test('a mount that this node cannot make is refused', () => {
  assert.throws(() => body({ mounts: [{ type: 4, source: 'v', target: '/v' }] }), /type cluster/);
});

test("a task's container has its stop grace period as the timeout of docker stop", () => {
  assert.equal(body({ stopGracePeriod: { seconds: 41, nanos: 1 } }).StopTimeout, 42);
  assert.equal(body({ stopGracePeriod: { seconds: 0 } }).StopTimeout, 0);
  assert.equal(body({}).StopTimeout, undefined);
});
