import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { CLUSTER_LIMITS } from '../../../../common/limits/cluster.ts';
import type { Service } from '../../../../proto/gen/swarm/objects.ts';
import { clusterSpecFromApi } from '../../../../swarmd/api/convert/cluster/cluster.ts';
import { serviceSpecFromApi } from '../../../../swarmd/api/convert/services/service-spec.ts';
import { type Answer, type ApiBench, apiBench, NODE_ID } from './bench.ts';

const many = <T>(length: number, item: (i: number) => T) =>
  Array.from({ length }, (_, i) => item(i));
const labels = (bytes: number) => ({ Labels: { big: 'x'.repeat(bytes) } });
const replicas = (Replicas: number) => ({ Mode: { Replicated: { Replicas } } });
const task = (fields: object, container: object = {}) => ({
  TaskTemplate: { ContainerSpec: { Image: 'busybox', ...container }, ...fields },
});
const container = (fields: object) => task({}, fields);
const ports = (count: number, PublishMode = 'ingress', step = 1) => ({
  EndpointSpec: {
    Ports: many(count, (i) => ({
      TargetPort: i * step + 1,
      PublishedPort: i * step + 1,
      PublishMode,
    })),
  },
});
const web = (fields: object = {}) => ({ Name: 'web', ...task({}), ...fields });

function assertRefused({ status, json }: Answer, message: string | RegExp): void {
  assert.equal(status, 400, JSON.stringify(json).slice(0, 300));
  if (typeof message === 'string') assert.ok(json.message.includes(message), json.message);
  else assert.match(json.message, message);
}

/** Stores a service without validation, as an earlier release did. */
async function storeWeb({ call, control }: ApiBench, fields: object): Promise<void> {
  const { ID } = (await call('POST', '/services/create', web())).json;
  const spec = serviceSpecFromApi(new JsonReader(web(fields)));
  await control.store.update((tx) =>
    tx.update('service', { ...(tx.get('service', ID) as Service), spec }),
  );
}

/** Reads the object, changes top-level fields of its spec and sends it back, as clients do. */
async function update({ call }: ApiBench, path: string, fields: object, query = '') {
  const { Spec, Version } = (await call('GET', path)).json;
  return call('POST', `${path}/update?version=${Version.Index}${query}`, { ...Spec, ...fields });
}

test('a service over a limit is refused with field, value and limit', async () => {
  const { call } = await apiBench();
  const cases: [object, string | RegExp][] = [
    [replicas(4294967295), 'Mode.Replicated.Replicas: 4294967295 is over the limit of 100000'],
    [
      { Mode: { ReplicatedJob: { MaxConcurrent: 1, TotalCompletions: 1e6 } } },
      'Mode.ReplicatedJob.TotalCompletions: 1000000 is over the limit of 100000',
    ],
    [labels(7e6), /ServiceSpec \(mostly Labels\): 7000\d+ bytes is over the limit of 262144 bytes/],
    [ports(65_535), /EndpointSpec.Ports: \d+ is over the limit/],
    [ports(20_000), 'EndpointSpec.Ports: 20000 is over the limit of 16384'],
    [ports(5_001), 'EndpointSpec.Ports: 5001 is over the limit of 5000'],
    [ports(513, 'ingress', 2), 'EndpointSpec.Ports: 513 is over the limit of 512'],
    [
      task({ RestartPolicy: { Delay: 9e18 } }),
      'TaskTemplate.RestartPolicy.Delay: 9000000000 seconds is over the limit of 315576000 seconds',
    ],
    [task({ RestartPolicy: { MaxAttempts: 1e9 } }), 'MaxAttempts: 1000000000 is over the limit'],
    [
      task({ Placement: { Constraints: many(257, () => 'node.role==worker') } }),
      'TaskTemplate.Placement.Constraints: 257 is over the limit of 256',
    ],
    [container({ Env: many(8_193, () => 'A=') }), 'ContainerSpec.Env: 8193 is over the limit'],
    [
      container({ Args: ['ä'.repeat(7e4)] }),
      'Args: 140000 bytes is over the limit of 131071 bytes',
    ],
    [container({ Hostname: '{{'.repeat(5e4) }), 'Hostname: 100000 characters is over the limit'],
    [container({ Healthcheck: { Retries: 2 ** 32 } }), 'Retries: 4294967296 is over the limit'],
    [{ ...replicas(1_000), ...labels(200_000) }, /1000 tasks of 200\d+ bytes.*limit of 134217728/],
    [{ ...replicas(2_000), ...ports(5_000) }, /2000 tasks of \d+ bytes.*limit of 134217728/],
  ];
  for (const [fields, message] of cases) {
    assertRefused(await call('POST', '/services/create', web(fields)), message);
  }
  assert.deepEqual((await call('GET', '/services')).json, []);
});

test('a service at the limits is created and updated', async () => {
  const bench = await apiBench();
  const hostPorts = ports(CLUSTER_LIMITS.ports.max, 'host');
  assert.equal((await bench.call('POST', '/services/create', web(hostPorts))).status, 201);
  for (const fields of [
    replicas(2),
    ports(CLUSTER_LIMITS.ingressPorts.max),
    { ...ports(0), ...replicas(CLUSTER_LIMITS.replicas.max) },
  ]) {
    assert.deepEqual((await update(bench, '/services/web', fields)).json, { Warnings: null });
  }
});

test('services that are each within the limits are bounded together', async () => {
  const { call } = await apiBench();
  const create = (Name: string, count: number) =>
    call('POST', '/services/create', web({ Name, ...replicas(count) }));
  assert.equal((await create('a', 100_000)).status, 201);
  assertRefused(await create('b', 100_000), '200000 is over the limit of 120000');
  assert.equal((await create('b', 20_000)).status, 201);
});

test('networks, secrets, configs, nodes and the swarm spec have limits', async () => {
  const bench = await apiBench();
  const { call } = bench;
  const tooLarge = /mostly Labels\): \d+ bytes is over the limit/;
  const network = (fields: object) =>
    call('POST', '/networks/create', { Name: 'net', Driver: 'overlay', ...fields });
  assertRefused(await network(labels(2e6)), tooLarge);
  const Config = many(65, (i) => ({ Subnet: `10.9.${i}.0/24` }));
  assertRefused(await network({ IPAM: { Config } }), 'IPAM.Config: 65 is over the limit of 64');
  for (const kind of ['secrets', 'configs']) {
    const file = { Name: 'file', Data: 'eA==' };
    assertRefused(await call('POST', `/${kind}/create`, { ...file, ...labels(2e6) }), tooLarge);
    await call('POST', `/${kind}/create`, file);
    assertRefused(await update(bench, `/${kind}/file`, labels(2e6)), tooLarge);
  }
  assertRefused(await update(bench, `/nodes/${NODE_ID}`, labels(2e6)), tooLarge);
  const swarm: [object, string | RegExp][] = [
    [labels(2e6), tooLarge],
    [{ Dispatcher: { HeartbeatPeriod: 5 } }, 'is under the limit of 100 ms'],
    [{ Dispatcher: { HeartbeatPeriod: 1e18 } }, 'is over the limit of 86400 seconds'],
    [{ Raft: { SnapshotInterval: 1e12 } }, 'Raft.SnapshotInterval: 1000000000000 is over'],
    [
      { Raft: { ElectionTick: 2 ** 32 + 10 } },
      'ElectionTick: 4294967306 is over the limit of 10000',
    ],
    [{ CAConfig: { NodeCertExpiry: 9e18 } }, 'CAConfig.NodeCertExpiry: 9000000000 seconds is over'],
    [{ Orchestration: { TaskHistoryRetentionLimit: 1e9 } }, 'is over the limit of 10000'],
  ];
  for (const [fields, message] of swarm)
    assertRefused(await update(bench, '/swarm', fields), message);
});

test('a stored service over a limit is reported, and can be changed and scaled down', async () => {
  const bench = await apiBench();
  const { call } = bench;
  await storeWeb(bench, replicas(4294967295));
  const report = /keeps its tasks.*\n.*Replicas: 4294967295 is over the limit/;
  assert.match((await call('GET', '/services/web')).json.Warnings.join('\n'), report);
  assert.match((await call('GET', '/services')).json[0].Warnings.join('\n'), report);
  const info = async () => `${(await call('GET', '/info')).json.Warnings}`;
  assert.match(await info(), /service web: Mode.Replicated.Replicas: 4294967295 is over/);
  assert.equal((await call('POST', '/services/create', web({ Name: 'other' }))).status, 201);

  const changed = await update(bench, '/services/web', container({ Image: 'busybox:newer' }));
  assert.match(changed.json.Warnings.join('\n'), report);
  assertRefused(await update(bench, '/services/web', replicas(1e6)), '1000000 is over the limit');
  assert.deepEqual((await update(bench, '/services/web', replicas(3))).json, { Warnings: null });
  assert.doesNotMatch(await info(), /service web/);
  const rollback = await update(bench, '/services/web', {}, '&rollback=previous');
  assertRefused(rollback, '4294967295 is over the limit');
});

test('validation applies to what an update changes', async () => {
  const bench = await apiBench();
  const stored = { Sysctls: { 'vm.swappiness': '1' }, DNSConfig: { Nameservers: ['dns'] } };
  // Too large to be stored twice, as the spec and the previous one.
  await storeWeb(bench, { ...container(stored), ...labels(1e6) });
  const scaled = await update(bench, '/services/web', replicas(3));
  assert.equal(scaled.status, 200, scaled.text);
  assert.match(`${scaled.json.Warnings}`, /sysctl 'vm.swappiness'/);
  const worse = container({ ...stored, Sysctls: { ...stored.Sysctls, 'vm.other': '1' } });
  assertRefused(await update(bench, '/services/web', worse), "sysctl 'vm.other'");
  assertRefused(await update(bench, '/services/web', labels(1.2e6)), 'mostly Labels');
  assert.equal((await update(bench, '/services/web', labels(5e5))).status, 200);
});

test('a stored swarm spec over a limit is reported, and blocks no other change', async () => {
  const bench = await apiBench();
  const absurd = { Dispatcher: { HeartbeatPeriod: 1 }, Raft: { SnapshotInterval: 1e18 } };
  await bench.control.store.update((tx) => {
    const [cluster] = tx.all('cluster');
    tx.update('cluster', { ...cluster!, spec: clusterSpecFromApi(new JsonReader(absurd)) });
  });
  const { Warnings } = (await bench.call('GET', '/info')).json;
  assert.match(`${Warnings}`, /swarm spec: Raft.SnapshotInterval/);
  assert.equal((await update(bench, '/swarm', {}, '&rotateWorkerToken=true')).status, 200);
  const other = { Dispatcher: { HeartbeatPeriod: 2 } };
  assertRefused(await update(bench, '/swarm', other), 'is under the limit');
});

test('settings without effect are accepted with a warning', async () => {
  const { call } = await apiBench();
  const cases: [object, RegExp][] = [
    [{ Isolation: 'process' }, /^Isolation "process" is ignored/],
    [{ Privileges: { CredentialSpec: { File: 'f' } } }, /^CredentialSpec is ignored/],
    [{ Privileges: { SELinuxContext: { Type: 'own_t' } } }, /^SELinuxContext is ignored/],
    [{ Hosts: ['db:10.0.0.1'] }, /^Hosts entry "db:10.0.0.1" is ignored/],
    [{ Mounts: [{ Source: 'data', Target: '/data' }] }, /^A mount without Type .* is a volume/],
  ];
  for (const [i, [fields, warning]] of cases.entries()) {
    const spec = web({ Name: `web${i}`, ...container(fields) });
    const { status, json } = await call('POST', '/services/create', spec);
    assert.equal(status, 201, json.message);
    assert.match(`${json.Warnings}`, warning);
  }
});

test('a rollback to a spec whose secret has been removed is refused', async () => {
  const bench = await apiBench();
  const { call } = bench;
  const { ID } = (await call('POST', '/secrets/create', { Name: 'old', Data: 'eA==' })).json;
  const Secrets = [{ SecretID: ID, SecretName: 'old', File: { Name: 'key' } }];
  await call('POST', '/services/create', web(container({ Secrets })));
  await update(bench, '/services/web', container({}));
  assert.equal((await call('DELETE', '/secrets/old')).status, 204);
  const rollback = await update(bench, '/services/web', {}, '&rollback=previous');
  assertRefused(rollback, 'its previous spec uses the removed secret old');
});
