import assert from 'node:assert/strict';
import { test } from 'node:test';
import { expandTemplate, sampleScope } from '../../../../common/workloads/tasks/template.ts';
import { convert, convertWeb, specOf } from './fixture.ts';

test('all refusals are reported together, each with its location', () => {
  const yaml = `services:
  a:
    image: a
    use_api_socket: true
  b:
    image: b
    restart: sometimes
    secrets: [token]
secrets:
  token:
    environment: TOKEN
`;
  const lines = [
    'the project has 3 problems:',
    'compose.yaml:4:\\d+: services.a.use_api_socket: ',
    'compose.yaml:11:\\d+: secrets.token.environment: the variable TOKEN is not set',
    'compose.yaml:7:\\d+: services.b.restart: ',
  ];
  assert.throws(() => convert(yaml), new RegExp(lines.join('.*\n.*')));
});

test('a key that asks for nothing has no warning', () => {
  const { warnings } = convertWeb('oom_kill_disable: false, use_api_socket: false, x-other: 1');
  assert.deepEqual(warnings, []);
});

test('updates start first unless two tasks would conflict, and roll back', () => {
  const orders = {
    'ports: ["80:80"], volumes: [/cache, "data:/data:ro"]': 'start-first',
    'volumes: ["data:/data"]': 'stop-first',
    'volumes: ["/srv:/data"]': 'stop-first',
    'ports: [{ target: 80, published: 80, mode: host }]': 'stop-first',
    'network_mode: host': 'stop-first',
    'devices: [/dev/fuse]': 'stop-first',
  };
  for (const [keys, Order] of Object.entries(orders)) {
    const { web } = convertWeb(keys, { rest: 'volumes: { data: {} }' });
    assert.deepEqual(web.UpdateConfig, { Parallelism: 1, FailureAction: 'rollback', Order }, keys);
  }
  const { web } = convertWeb('deploy: { update_config: { parallelism: 2 } }');
  assert.deepEqual(web.UpdateConfig, { Parallelism: 2 });
});

test('an awaited service is a job that fails at once', () => {
  const conversion = convertWeb(
    'depends_on: { migrate: { condition: service_completed_successfully } }',
    { rest: '  migrate: { image: m }' },
  );
  const { Mode, TaskTemplate, UpdateConfig } = specOf(conversion, 'migrate');
  assert.deepEqual(
    [Mode, TaskTemplate.RestartPolicy, UpdateConfig],
    [{ ReplicatedJob: {} }, { Condition: 'none' }, undefined],
  );
  assert.deepEqual(conversion.spec.Services[1]?.DependsOn, [
    { Key: 'migrate', Condition: 'completed' },
  ]);
});

test("a build is requested under the service's image, which pre_start inherits", () => {
  const yaml = `services:
  web:
    build: { args: [A=1, UNSET] }
    user: app
    environment: { A: '1', B: '2' }
    pre_start: [{ command: migrate, environment: { B: '3' } }, { image: tool }]`;
  const { spec, builds } = convert(yaml, { tree: { Dockerfile: 'FROM a' } });
  const query = { t: ['app-web:latest'], buildargs: '{"A":"1"}' };
  assert.deepEqual(builds, [
    {
      key: 'web',
      image: 'app-web:latest',
      context: '/app',
      dockerfile: { path: '/app/Dockerfile' },
      query,
      contexts: [],
      secrets: [],
      secretFiles: [],
    },
  ]);
  assert.equal(spec.Services[0]?.Spec.TaskTemplate.ContainerSpec?.Image, 'app-web:latest');
  assert.deepEqual(spec.Services[0]?.PreStart, [
    { Image: '', Args: ['migrate'], Env: ['A=1', 'B=3'], User: 'app' },
    { Image: 'tool:latest', Env: ['A=1', 'B=2'] },
  ]);
});

test('container_name and links are aliases, and a dotted name still resolves', () => {
  const conversion = convertWeb('links: ["my.db:sql"]', {
    rest: '  my.db: { image: db, container_name: pg }',
  });
  const { Name, TaskTemplate } = specOf(conversion, 'my.db');
  assert.deepEqual(
    [Name, TaskTemplate.Networks],
    ['app_my-db', [{ Target: 'app_default', Aliases: ['my.db', 'pg', 'sql'] }]],
  );
});

test('a spec does not depend on the active profiles', () => {
  const rest = '  tool: { image: t, profiles: [x], links: ["web:www"], volumes_from: [web] }';
  const webWith = (COMPOSE_PROFILES: string) =>
    convertWeb('volumes: [/a]', { rest, env: { COMPOSE_PROFILES } }).web;
  assert.deepEqual(webWith(''), webWith('x'));
});

test('network modes', () => {
  const host = convertWeb('network_mode: host, ports: ["80:80"]');
  assert.deepEqual(
    [host.web.TaskTemplate.Networks, host.web.EndpointSpec, host.spec.Networks],
    [[{ Target: 'host' }], {}, []],
  );
  const none = convertWeb('network_mode: none');
  assert.deepEqual(
    [none.web.TaskTemplate.Networks, none.container.Labels?.['swarm.container.network-mode']],
    [[], 'none'],
  );
});

test('the addresses of one port are merged, and a range gives its first port', () => {
  const { web, warnings } = convertWeb(
    'ports: ["127.0.0.1:80:8", "[::1]:80:8", "0.0.0.0:90-99:9"]',
  );
  assert.deepEqual(
    web.EndpointSpec?.Ports?.map((port) => [port.PublishedPort, port.HostAddresses]),
    [
      [80, ['127.0.0.1', '::1']],
      [90, undefined],
    ],
  );
  assert.match(`${warnings}`, /only port 90 is published/);
});

test('volumes_from shares named and anonymous volumes', () => {
  const rest = '  db: { image: db, volumes: [/scratch, "data:/data"] }\nvolumes: { data: {} }';
  const conversion = convertWeb('volumes_from: ["db:ro"]', { rest });
  const lent = specOf(conversion, 'db').TaskTemplate.ContainerSpec?.Mounts ?? [];
  assert.equal(lent.filter(({ Source }) => Source).length, 2);
  assert.deepEqual(
    conversion.container.Mounts,
    lent.map((mount) => ({ ...mount, ReadOnly: true })),
  );
});

test('container limits become resources, and other container settings service options', () => {
  const { web, container } = convertWeb(
    'cpus: 0.5, mem_limit: 8m, memswap_limit: 12m, gpus: all, shm_size: 1k, devices: [/dev/fuse], privileged: false',
  );
  assert.deepEqual(web.TaskTemplate.Resources, {
    Limits: { NanoCPUs: 5e8, MemoryBytes: 8 << 20 },
    SwapBytes: 4 << 20,
  });
  assert.deepEqual(container.Labels, {
    'com.docker.stack.namespace': 'app',
    'swarm.container.gpus': 'all',
    'swarm.container.shm-size': '1024',
    'swarm.devices': '/dev/fuse:/dev/fuse:rwm',
  });
});

test("an application's own template syntax reaches it unchanged", () => {
  const { container } = convertWeb('environment: { A: "{{ .Title }} {{", B: "{{.Task.Slot}}" }');
  const expanded = container.Env?.map((entry) =>
    expandTemplate(entry, sampleScope({ name: 'a', labels: {} })),
  );
  assert.deepEqual(expanded, ['A={{ .Title }} {{', 'B=1']);
});

test('x-swarm sets our own options', () => {
  const port = '{ target: 80, x-swarm: { prefer: local, proxy_protocol: v2, interfaces: [eth1] } }';
  const conversion = convertWeb(
    `x-swarm: { rebalance: auto, dns_include_unready: "true", api_socket: "operator:a,b" }, ports: [${port}], volumes: ["data:/data"]`,
    {
      rest: '  backup: { image: b, x-swarm: { cron: { schedule: "@daily", catch_up: 2h, history: 3 } } }\nvolumes: { data: { x-swarm: { policy: any } } }',
    },
  );
  const { web, container } = conversion;
  assert.equal(web.Labels?.['swarm.rebalance'], 'auto');
  assert.equal(container.Labels?.['swarm.container.api-socket'], 'operator:a,b');
  assert.equal(container.Labels?.['swarm.dns.include-unready'], 'true');
  assert.equal(container.Mounts?.[0]?.VolumeOptions?.Labels?.['swarm.volume.policy'], 'any');
  const { PreferLocal, ProxyProtocol, HostAddresses } = web.EndpointSpec?.Ports?.[0] ?? {};
  assert.deepEqual([PreferLocal, ProxyProtocol, HostAddresses], [true, 2, ['eth1']]);
  const { Mode, Labels = {} } = specOf(conversion, 'backup');
  const cron = ['schedule', 'catch-up', 'history'].map((key) => Labels[`swarm.cron.${key}`]);
  assert.deepEqual([Mode, cron], [{ ReplicatedJob: {} }, ['@daily', '2h', '3']]);
  assert.match(`${convertWeb('x-cron: "@daily"').warnings}`, /did you mean x-swarm: \{ cron/);
});

test('a port takes an allow list, or one text with all clients', () => {
  for (const allow of ['[10.0.0.0/8, "fd00::7"]', '"10.0.0.0/8, fd00::7"']) {
    const { web } = convertWeb(`ports: [{ target: 80, x-swarm: { allow: ${allow} } }]`);
    assert.deepEqual(web.EndpointSpec?.Ports?.[0]?.Allow, ['10.0.0.0/8', 'fd00::7/128']);
  }
});

test('bad values are refused with the cause', () => {
  const cases = {
    'ports: [{ target: 80, x-swarm: { allow: [] } }]': /expected a list of addresses/,
    'ports: [{ target: 80, x-swarm: { allow: null } }]': /expected a list of addresses/,
    'ports: [{ target: 80, x-swarm: { allow: "" } }]': /must be an address or a range/,
    'ports: ["80:80", { target: 80, published: 80, host_ip: 10.0.0.5, x-swarm: { allow: 10.0.0.1 } }]':
      /another allow list/,
    'x-swram: {}': /did you mean x-swarm\?/,
    'x-swarm-cron: a': /did you mean x-swarm: \{ cron/,
    'x-swarm: { rebalanse: auto }': /rebalanse: unknown option; did you mean rebalance\?/,
    'x-swarm: { api_socket: veiwer }': /x-swarm\.api_socket: .*Did you mean viewer/,
    'x-swarm: [a]': /expected a mapping of cron/,
    'x-swarm: { cron: "61 * * * *" }': /x-swarm\.cron: .*61/,
    'x-swarm: { cron: { history: 1 } }': /requires a schedule/,
    'deploy: { x-swarm: {} }': /belongs on a service/,
    'deploy: { mode: globl }':
      /expected replicated, global, replicated-job or global-job, not "globl"/,
    'deploy: { endpoint_mode: dnsrr }, ports: ["80:80"]': /requires a VIP/,
    'ports: ["80:1", "80:2"]': /80\/tcp is already published for port 1/,
    'network_mode: "container:a"': /cannot join a container/,
    'pid: "container:a"': /web\.pid: .*host/,
    'memswap_limit: 1g': /requires a memory limit/,
    'tmpfs: ["/run:fast"]': /unknown tmpfs option fast/,
    'sysctls: { vm.swappiness: 1 }': /not in a separate kernel namespace/,
    'build: nowhere': /nowhere is not a directory/,
    'build: https://example.com/a.git': /clone the repository/,
    'volumes: [{ type: image, source: a, target: /a }]': /cannot mount the type image/,
  };
  for (const [keys, message] of Object.entries(cases))
    assert.throws(() => convertWeb(keys), message, keys);
  assert.throws(
    () => convert('services: { a.b: { image: a }, a-b: { image: a } }'),
    /has the same name/,
  );
});

test("the primary network is Compose's, and only a priority changes that of a deployed service", () => {
  const rest = 'networks: { a: { name: z }, b: { name: y } }';
  const { web } = convertWeb('networks: [b, a]', { rest });
  const primary = (keys: string, Labels: Record<string, string>) => {
    const deployed = new Map([['app_web', { ...web, Labels }]]);
    const next = convertWeb(`networks: ${keys}`, { rest, deployed }).web;
    assert.deepEqual(next.TaskTemplate, web.TaskTemplate);
    return next.Labels?.['swarm/primary-network'];
  };
  assert.equal(primary('[b, a]', { ...web.Labels }), 'z');
  assert.equal(primary('[b, a]', {}), undefined);
  assert.equal(primary('{ a: { priority: 1 }, b: {} }', {}), 'z');
});
