import assert from 'node:assert/strict';
import type { Writable } from 'node:stream';
import { test } from 'node:test';
import type { FastifyRequest } from 'fastify';
import { RESPONSE_LIMITS } from '../../../../common/limits/http.ts';
import { Filters } from '../../../../swarmd/api/http/filters.ts';
import { EVENT_FILTERS } from '../../../../swarmd/api/routes/system/events.ts';
import { eventFilters } from '../../../../swarmd/cluster-api/merge/events.ts';
import { localNetwork } from '../api/fake-netdriver.ts';
import { call, create } from './calls.ts';
import { type TestCluster, testCluster } from './cluster.ts';

const listed = async (cluster: TestCluster, path: string, filters: object, query = '') => {
  const text = encodeURIComponent(JSON.stringify(filters));
  return (await call(cluster, 'GET', `${path}?${query}&filters=${text}`)).json;
};

test('filters take names as lists show them', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'one', 'constraint:node==host1');
  await create(cluster, 'two', 'constraint:node==host2');
  const containers = async (name: string, query = 'all=1') =>
    (await listed(cluster, '/containers/json', { name: [name] }, query)).flatMap(
      ({ Names }: { Names: string[] }) => Names,
    );
  for (const name of ['two', 'host2/two', '/host2/two', '^/two$', '^host2/']) {
    assert.deepEqual(await containers(name), ['/host2/two'], name);
  }
  assert.deepEqual(await containers('host1/two'), []);
  // The limit applies after the filter.
  assert.deepEqual(await containers('one', 'limit=1'), ['/host1/one']);

  await call(cluster, 'POST', '/volumes/create', { Name: 'host2/data' });
  const names = (list: readonly { Name: string }[]) => list.map(({ Name }) => Name);
  for (const name of ['data', 'host2/data']) {
    const { Volumes } = await listed(cluster, '/volumes', { name: [name] });
    assert.deepEqual(names(Volumes), ['host2/data'], name);
  }
  const networks = await listed(cluster, '/networks', { name: ['host2/bridge'] });
  assert.deepEqual(names(networks), ['host2/bridge']);
});

test('df and prune use the same names as the lists', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'two', 'constraint:node==host2');
  await call(cluster, 'POST', '/volumes/create', { Name: 'host2/generated' });
  const { json } = await call(cluster, 'GET', '/system/df');
  assert.deepEqual(json.Containers[0].Names, ['/host2/two']);
  assert.equal(json.Volumes[0].Name, 'host2/generated');
  const totals = await call(cluster, 'GET', '/v1.53/system/df');
  assert.equal(totals.json.ContainerUsage.TotalCount, 1);
  const pruned = await call(cluster, 'POST', '/volumes/prune');
  assert.deepEqual(pruned.json.VolumesDeleted, ['host2/generated']);
});

test('a container is neither older nor newer than itself', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'one');
  for (const key of ['since', 'before']) {
    assert.deepEqual(await listed(cluster, '/containers/json', { [key]: ['one'] }, 'all=1'), []);
  }
});

test('a network of the swarm has the containers of all nodes, and only containers', async (t) => {
  const cluster = await testCluster(t);
  await call(cluster, 'POST', '/networks/create', { Name: 'host2/mine' });
  const { json } = await call(cluster, 'POST', '/networks/create', { Name: 'mine' });
  const config = { ...localNetwork(json.Id, 'mine'), driver: 'overlay' as const };
  const { drivers } = cluster.worker.node;
  drivers.present.push(config);
  const id = 'd'.repeat(64);
  const endpoint = { endpointId: 'e', macAddress: '', ipv4Address: '', ipv6Address: '' };
  const containers = {
    [id]: { name: 'db', ...endpoint },
    'lb-mine': { name: 'mine-endpoint', ...endpoint },
  };
  drivers.views.set(json.Id, { config, containers, peers: [], services: [] });
  const network = await call(cluster, 'GET', '/networks/mine');
  assert.deepEqual(Object.keys(network.json.Containers), [id]);
});

test('a name without a node is the network of the swarm', async (t) => {
  const cluster = await testCluster(t);
  const made = await call(cluster, 'POST', '/networks/create', { Name: 'host2/mine' });
  const { json } = await call(cluster, 'POST', '/networks/create', { Name: 'mine' });
  const idOf = async (name: string) => (await call(cluster, 'GET', `/networks/${name}`)).json.Id;
  assert.deepEqual([await idOf('mine'), await idOf('host2/mine')], [json.Id, made.json.Id]);
  const body = { Image: 'alpine', Env: ['constraint:node==host2'] };
  const modeOf = async (NetworkMode: string) => {
    const created = await call(cluster, 'POST', '/containers/create', {
      ...body,
      HostConfig: { NetworkMode },
    });
    return cluster.worker.node.engine.get(created.json.Id).hostConfig.NetworkMode;
  };
  assert.equal(await modeOf('mine'), json.Id, 'host2 would take its own');
  assert.equal(await modeOf('host2/mine'), 'mine');
});

test('an unused volume moves to the node of its first container', async (t) => {
  const cluster = await testCluster(t);
  const places = async () =>
    (await listed(cluster, '/volumes', {})).Volumes.map(({ Name }: { Name: string }) => Name);
  // Compose creates the volume before it reveals the container's placement.
  const Labels = { 'com.docker.compose.volume': 'data' };
  await call(cluster, 'POST', '/volumes/create', { Name: 'host1/data', Labels });
  const run = (name: string, node: string) =>
    call(cluster, 'POST', `/containers/create?name=${name}`, {
      Image: 'alpine',
      Env: [`constraint:node==${node}`],
      HostConfig: { Mounts: [{ Type: 'volume', Source: 'data', Target: '/data' }] },
    });
  assert.equal((await run('db', 'host2')).status, 201);
  assert.deepEqual(await places(), ['host2/data']);
  assert.deepEqual((await call(cluster, 'GET', '/volumes/data')).json.Labels, Labels);
  assert.match((await run('other', 'host1')).json.message, /volume data is on another node/);
});

test('events are filtered by the names that lists show', () => {
  const request = { query: { filters: '{"container":["a/db","b/db"],"image":["a/app"]}' } };
  const filters = new Filters(request as FastifyRequest, EVENT_FILTERS);
  const expected = { container: ['db', 'b/db'], image: ['a/app'] };
  assert.deepEqual(eventFilters(filters, { name: 'a' }), expected);
});

test("a node's oversized response is left out of a list", async (t) => {
  const cluster = await testCluster(t);
  const volume = JSON.stringify({ Volumes: [{ Name: 'canary' }] });
  const padded = volume.padEnd(RESPONSE_LIMITS.nodeResponse.max + 1);
  t.mock.method(
    cluster.worker.app,
    'routing',
    (_: unknown, response: Writable) => void response.end(padded),
  );
  const { json } = await call(cluster, 'GET', '/volumes');
  assert.deepEqual(json.Volumes, []);
});
