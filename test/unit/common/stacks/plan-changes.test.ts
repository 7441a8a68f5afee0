import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ContainerSpec, ServiceSpec } from '../../../../common/api/docker/service-spec.ts';
import type { FieldChange, StackChange, StackData } from '../../../../common/api/stacks/stack.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { notableData } from '../../../../common/stacks/data-text.ts';
import { changeLines, fieldLines } from '../../../../common/stacks/plan-changes.ts';
import { withComposeKeys } from '../../../../common/stacks/plan-keys.ts';
import type { Line } from '../../../../common/stacks/plan-values.ts';
import { fieldChanges } from '../../../../common/stacks/spec-changes.ts';
import { LABEL_TABLE } from '../../../../common/workloads/labels/table.ts';
import { serviceSpecFromApi } from '../../../../swarmd/api/convert/services/service-spec.ts';
import { stackChangeToApi } from '../../../../swarmd/api/convert/stacks/stack-changes.ts';
import { FULL_SPECS } from '../../service-fields/full-specs.ts';

const STACK = { 'com.docker.stack.namespace': 'app' };
const API_WORD =
  /[A-Z][a-z]{2,}[A-Z.[]|\.[A-Z]|\b(Name|Mode|Labels|Type|Source|Target|undefined)\b/;
const digest = (digit: string) => `@sha256:${digit.repeat(64)}`;
const texts = (lines: readonly Line[]) => lines.map(({ key, text }) => `${key}: ${text}`);

function service(
  container: Partial<ContainerSpec> = {},
  more: object = {},
  task = {},
): ServiceSpec {
  const ContainerSpec = { Image: 'a', Labels: STACK, ...container };
  return { Name: 'app_web', Labels: STACK, TaskTemplate: { ContainerSpec, ...task }, ...more };
}

function change(from: ServiceSpec | undefined, to: ServiceSpec, restarts = true): StackChange {
  const [before, after] = [from, to].map(
    (spec) => spec && serviceSpecFromApi(new JsonReader({ ...spec })),
  );
  const action = from ? 'update' : 'create';
  return stackChangeToApi({ kind: 'service', name: 'app_web', action, restarts, before, after });
}

function plan(from: ServiceSpec | undefined, to: ServiceSpec, restarts = true): string[] {
  return texts(changeLines(change(from, to, restarts), { stack: 'app' }));
}

const secret = (SecretName: string, file = {}) => ({
  Secrets: [{ SecretName, File: { Name: 'key', UID: '0', GID: '0', Mode: 0o444, ...file } }],
});
const volume = (mount = {}, Labels = {}) => ({
  Mounts: [
    {
      Type: 'volume',
      Source: 'app_uploads',
      Target: '/app/media',
      VolumeOptions: { Labels: { ...STACK, ...Labels } },
      ...mount,
    },
  ],
});
const ports = (...pairs: [number, number, object?][]) =>
  service(
    {},
    {
      EndpointSpec: {
        Ports: pairs.map(([PublishedPort, TargetPort, more]) => ({
          PublishedPort,
          TargetPort,
          ...more,
        })),
      },
    },
  );

test('each thing that the user wrote is one line', () => {
  const copy = (ConfigName: string) => ({
    Configs: [{ ConfigName, File: { Name: '/etc/a.conf', UID: '0', GID: '0', Mode: 0o644 } }],
  });
  const cases: [Partial<ContainerSpec>, Partial<ContainerSpec>, ...string[]][] = [
    [{}, secret('app_key'), 'secrets: + key'],
    [secret('app_key'), {}, 'secrets: - key'],
    [secret('app_key'), secret('app_key.v2'), 'secrets: key → key.v2'],
    [secret('app_key'), secret('key'), 'secrets: app_key → key'],
    [secret('app_key'), secret('app_key', { Mode: 0o400 }), 'secrets: ~ key (mode: 0444 → 0400)'],
    [{}, secret('app_other', { UID: '7' }), 'secrets: + other (target: key, uid: 7)'],
    [
      copy('app_a-conf-0123abcd'),
      copy('app_a-conf-0123abcd.v2'),
      'volumes: ~ /etc/a.conf (copied from the project)',
    ],
    [{ Image: `a${digest('1')}` }, { Image: `b${digest('2')}` }, 'image: a → b'],
    [
      { Image: `a${digest('1')}` },
      { Image: `a${digest('2')}` },
      'image: a@sha256:111111111111 → a@sha256:222222222222',
    ],
    [
      { Env: ['A=canary', 'B=canary'] },
      { Env: ['B=canary2', 'DEBUG=canary'] },
      'environment: - A',
      'environment: ~ B',
      'environment: + DEBUG',
    ],
    [{}, { Healthcheck: { Interval: 10e9 } }, 'healthcheck.interval: 10s'],
    [{ StopGracePeriod: 5e8 }, { StopGracePeriod: 120e9 }, 'stop_grace_period: 500ms → 2m'],
    [{ User: 'app' }, { Args: ['-c', 'a b'] }, 'user: app → (unset)', "command: -c 'a b'"],
    [{}, { Hosts: ['10.0.0.1 db'] }, 'extra_hosts: + db=10.0.0.1'],
    [{}, { Labels: { ...STACK, 'swarm.container.shm-size': '268435456' } }, 'shm_size: 256 MiB'],
    [copy('app_a-20260101'), copy('app_a-20260102'), 'configs: a-20260101 → a-20260102'],
    [{}, volume(), 'volumes: + uploads:/app/media'],
    [volume(), volume({ ReadOnly: true }), 'volumes: uploads:/app/media → uploads:/app/media:ro'],
    [volume(), volume({}, { 'swarm.volume.writers': 'many' }), 'volumes.uploads.x-writers: many'],
    [{}, volume({}, { 'swarm.volume.seed': './media' }), 'volumes: + ./media:/app/media'],
  ];
  for (const [from, to, ...lines] of cases) {
    const restarts = !lines[0]?.includes('x-writers');
    assert.deepEqual(plan(service(from), service(to), restarts), lines);
  }
  const scaled = (Replicas: number) => service({}, { Mode: { Replicated: { Replicas } } });
  assert.deepEqual(plan(scaled(2), scaled(3), false), ['deploy.replicas: 2 → 3']);
  assert.deepEqual(plan(scaled(2), service({}, { Mode: { Global: {} } })), [
    'deploy.mode: replicated → global',
  ]);
  const delayed = service({}, { UpdateConfig: { Parallelism: 1, Delay: 5e9 } });
  assert.deepEqual(plan(service(), delayed, false), ['deploy.update_config.delay: 5s']);
  const limited = service(
    {},
    {},
    { Resources: { Limits: { NanoCPUs: 5e8, MemoryBytes: 2 ** 29 } } },
  );
  assert.deepEqual(plan(service(), limited), [
    'deploy.resources.limits.cpus: 0.5',
    'deploy.resources.limits.memory: 512 MiB',
  ]);
});

test('ports are compared by their numbers, whatever their positions', () => {
  const web = ports([8080, 80]);
  assert.deepEqual(plan(web, ports([2222, 22], [8080, 80])), ['ports: + 2222:22']);
  assert.deepEqual(plan(web, ports([8081, 80])), ['ports: 8080:80 → 8081:80']);
  assert.deepEqual(plan(web, ports([8080, 81])), ['ports: 8080:80 → 8080:81']);
  assert.deepEqual(plan(web, ports([8080, 80, { Allow: ['10.0.0.0/8'] }]), false), [
    'ports: ~ 8080:80 (allow: [10.0.0.0/8])',
  ]);
  assert.deepEqual(plan(web, ports([8080, 80], [9000, 90], [9001, 91], [9002, 92])), [
    'ports: + 9000-9002:90-92',
  ]);
});

test('the fields of a daemon of 0.3.0 give the same lines, without what they lack', () => {
  const old = (from: ServiceSpec, to: ServiceSpec) =>
    texts(fieldLines(change(from, to).Fields?.map(({ Unchanged: _, ...field }) => field) ?? []));
  const web = ports([8080, 80]);
  assert.deepEqual(old(web, ports([2222, 22], [8080, 80])), ['ports: + 2222:22']);
  assert.deepEqual(old(web, ports([8081, 80])), ['ports: 8080:… → 8081:…']);
  assert.deepEqual(old(service(), service(secret('key'))), ['secrets: + key']);
  assert.deepEqual(old(service(secret('key')), service(secret('key', { Mode: 0o400 }))), [
    'secrets: ~ key (mode: 0444 → 0400)',
  ]);
});

test("a new service lists neither defaults nor the platform's labels", () => {
  const more = {
    Labels: { ...STACK, 'com.docker.stack.image': 'a' },
    UpdateConfig: { Parallelism: 1, FailureAction: 'rollback', Order: 'start-first' },
    RollbackConfig: { Parallelism: 1, Order: 'start-first' },
    EndpointSpec: {},
  };
  const task = {
    Networks: [{ Target: 'app_default', Aliases: ['web'] }],
    Placement: { Platforms: [{ OS: 'linux', Architecture: 'amd64' }] },
  };
  const spec = service({ Image: `a${digest('1')}`, Privileges: {} }, more, task);
  assert.deepEqual(plan(undefined, spec, false), ['image: a@sha256:111111111111']);
});

test('a restart always has a reason', () => {
  assert.deepEqual(plan(service(), service({ Init: false })), ['init: false']);
  assert.deepEqual(plan(ports([1, 1], [3, 3]), ports([3, 3], [1, 1])), ['ports: reordered']);
  assert.match(
    plan(service(), service({}, {}, { ForceUpdate: 1 })).join(),
    /^reason: a dependency/,
  );
  const scaled = service({}, { Mode: { Replicated: { Replicas: 2 } } });
  assert.match(plan(service(), scaled).join('\n'), /^deploy.replicas: 1 → 2\nreason: /);
});

test('every field of a spec has a line, and none has a word of the API', () => {
  const labels = Object.fromEntries([...LABEL_TABLE.keys()].map((key) => [key, '1']));
  const labelled = service({ ...volume({}, labels), Labels: labels }, { Labels: labels });
  const asSidecar = (spec: ServiceSpec) =>
    service({}, {}, { Sidecars: [{ Name: 's', ContainerSpec: spec.TaskTemplate.ContainerSpec }] });
  for (const spec of [...FULL_SPECS, labelled, ...FULL_SPECS.map(asSidecar)]) {
    const added = fieldChanges({}, spec);
    const changed = added.map((field) => ({ ...field, From: '7' }));
    for (const fields of [added, fieldChanges(spec, {}), changed]) {
      for (const line of texts(fieldLines(fields))) assert.doesNotMatch(line, API_WORD);
    }
    for (const field of added) {
      // The plans of stacks and services name objects, and have no IDs.
      if (/(Secret|Config)ID$|\.File\.Name$|\]\.(Target|Type|Name)$/.test(field.Path)) continue;
      if (/\.namespace$|\.seed$|ForceUpdate$|\.Runtime$/.test(field.Path)) continue;
      const edited = {
        ...field,
        From: /PreferLocal$|^Mode.Global/.test(field.Path) ? undefined : '7',
      };
      const lines = fieldLines([edited]).filter(({ isMinor }) => !isMinor);
      assert.notDeepEqual(lines, [], `${field.Path} has no line`);
    }
  }
});

test('values that may be credentials stay hidden, and their change is still listed', () => {
  const spec = (value: string) => {
    const VolumeOptions = {
      DriverConfig: { Options: { o: value } },
      Labels: { 'swarm.volume.snapshot.before': value },
    };
    const container = {
      ...volume({ VolumeOptions }),
      Labels: { 'swarm.container.pre-stop': value },
    };
    return service(container, {}, { LogDriver: { Name: 'gelf', Options: { token: value } } });
  };
  const fields = fieldChanges(spec('canary1'), spec('canary2'));
  assert.doesNotMatch(JSON.stringify(fields), /canary/);
  assert.deepEqual(texts(fieldLines(fields, { stack: 'app' })), [
    'pre_stop: changed',
    'volumes: ~ uploads:/app/media (driver_opts.o: changed)',
    'volumes.uploads.x-snapshot.before: changed',
    'logging.options: ~ token',
  ]);
});

test("a refusal gets Compose's keys", () => {
  const cases = {
    'Mode.Replicated.Replicas: 9 is over': 'deploy.replicas: 9 is over',
    'change TaskTemplate.ContainerSpec.Env.DEBUG of web': 'change environment.DEBUG of web',
    'change EndpointSpec.Ports[0].TargetPort of web': 'change ports[0].target_port of web',
    'no label "UpdateConfig.Delay"': 'no label "UpdateConfig.Delay"',
  };
  for (const [message, expected] of Object.entries(cases))
    assert.equal(withComposeKeys(message), expected);
});

test('a deploy lists the data that it changes, or that needs attention', () => {
  const shown = (row: Partial<StackData>, Fields?: FieldChange[]) => {
    const Data = [
      { Service: 'db', Target: '/data', Outcome: 'kept', Nodes: [], NodeCount: 0, ...row } as const,
    ];
    const Changes = Fields
      ? [{ Kind: 'service', Name: 'db', Action: 'update', Fields } as const]
      : [];
    return notableData({ BaseRevision: 1, Revision: 2, Warnings: [], Changes, Data }).length > 0;
  };
  const image = [{ Path: 'TaskTemplate.ContainerSpec.Image' }];
  assert.equal(shown({}, image), false);
  assert.equal(shown({}, [{ Path: 'TaskTemplate.ContainerSpec.Mounts[/data].Source' }]), true);
  for (const Outcome of ['created', 'unmounted'] as const)
    assert.equal(shown({ Outcome }, image), true);
  assert.equal(shown({ Outcome: 'blocked' }), true);
  assert.equal(shown({ Note: 'a new task waits until it can run there' }), true);
});
