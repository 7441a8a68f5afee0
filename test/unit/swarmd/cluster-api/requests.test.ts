import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { readCreateRequest } from '../../../../swarmd/cluster-api/placement/create-request.ts';
import { parseRule } from '../../../../swarmd/cluster-api/placement/rules.ts';
import { choose, readReference } from '../../../../swarmd/node-rpc/names.ts';
import { container, node } from './facts.ts';

const [a, b] = [node('a'), node('b')];
const context = {
  ownId: a.id,
  containers: [],
  locate: async (ref: string) => ({ node: b, id: `id-of-${ref}`, name: ref }),
  everywhere: (network: string) => (network === 'overlay' ? 'id-of-overlay' : undefined),
};

test('a name is one container: by id, else by name, else by the start of an id', () => {
  const found = [
    { node: a, id: 'dbdb', name: 'x' },
    { node: b, id: 'ffff', name: 'db' },
  ];
  assert.equal(choose('container', 'dbdb', found)?.node, a);
  assert.equal(choose('container', 'db', found)?.node, b);
  assert.equal(choose('container', 'f', found.slice(1))?.node, b);
  assert.equal(choose('container', 'db', []), undefined);
  const twice = [{ node: a, id: 'aaaa', name: 'db' }, ...found.slice(1)];
  assert.throws(() => choose('container', 'db', twice), {
    code: 'SWM_CONFLICT',
    message: 'container db is on 2 nodes: specify a/db or b/db',
  });
});

test('a node can be named with it, and has to exist', () => {
  assert.deepEqual(readReference('b/db', [a, b]), { nodes: [b], name: 'db' });
  assert.throws(() => readReference('gone/db', [a, b]), {
    message: "node gone not found: the swarm's nodes are a, b",
  });
});

test('rules move from the environment to labels', async () => {
  const json = new JsonReader({
    image: 'alpine',
    Env: ['A=1', 'constraint:node==a', 'affinity:container==~db'],
    Labels: { 'com.docker.swarm.constraints': '["storage==ssd"]', own: 'x' },
    Tty: true,
  });
  const { body, placement } = await readCreateRequest(json, '', context);
  assert.deepEqual(body['Env'], ['A=1']);
  assert.deepEqual(body['Labels'], {
    own: 'x',
    'com.docker.swarm.constraints': '["storage==ssd","node==a"]',
    'com.docker.swarm.affinities': '["container==~db"]',
  });
  assert.deepEqual([body['image'], body['Tty']], ['alpine', true]);
  assert.deepEqual(
    placement.constraints.map(({ text }) => text),
    ['storage==ssd', 'node==a'],
  );
});

test('names of the cluster become those of the node, and bind the container to it', async () => {
  const json = new JsonReader({
    Image: 'alpine',
    Labels: { 'com.docker.compose.replace': 'id-of-old' },
    HostConfig: {
      NetworkMode: 'a/mine',
      PidMode: 'container:db',
      VolumesFrom: ['db:ro'],
      Binds: ['/etc:/etc', 'data:/data'],
      Mounts: [{ Type: 'volume', Source: 'b/more', Target: '/more' }],
      PortBindings: { '80/tcp': [{ HostPort: '8080' }, { HostPort: '' }] },
      Memory: 1024,
    },
    NetworkingConfig: { EndpointsConfig: { overlay: { Aliases: ['x'] } } },
  });
  const { body, placement } = await readCreateRequest(json, '', context);
  const host = body['HostConfig'] as Record<string, unknown>;
  assert.equal(host['NetworkMode'], 'mine');
  assert.equal(host['PidMode'], 'container:id-of-db');
  assert.deepEqual(host['VolumesFrom'], ['id-of-db:ro']);
  assert.deepEqual(host['Mounts'], [{ Type: 'volume', Source: 'more', Target: '/more' }]);
  assert.deepEqual(body['NetworkingConfig'], {
    EndpointsConfig: { 'id-of-overlay': { Aliases: ['x'] } },
  });
  assert.deepEqual([placement.volumes, placement.networks], [['data', 'more'], ['mine']]);
  assert.deepEqual([placement.ports, placement.memory], [['8080/tcp'], 1024]);
  assert.equal(placement.replaced, 'id-of-old');
  const fits = ({ id, name }: typeof a) =>
    placement.constraints.map((rule) => rule.holdsFor([name, id]));
  assert.deepEqual(fits(b), [false, true, true, true]);
});

test('a container that needs the receiving manager is placed on it', async () => {
  const places = async (body: object) => {
    const json = new JsonReader({ Image: 'alpine', ...body });
    const { placement } = await readCreateRequest(json, '', context);
    return [a, b].filter(({ id }) => placement.constraints.every((rule) => rule.holdsFor([id])));
  };
  assert.deepEqual(await places({}), [a, b]);
  const Binds = ['/run/swarm/cluster.sock:/var/run/docker.sock'];
  assert.deepEqual(await places({ HostConfig: { Binds } }), [a]);
  assert.deepEqual(await places({ Labels: { 'org.testcontainers': 'true' } }), [a]);
});

test('invalid rules are refused', () => {
  for (const text of ['node', 'node=a', 'node==', '==a', 'node==/(/']) {
    assert.throws(() => parseRule(text), { code: 'SWM_INVALID_ARGUMENT' }, text);
  }
});

test('the container that Compose replaces is found without its id', async () => {
  const labels = (project: string, number: string) => ({
    'com.docker.compose.project': project,
    'com.docker.compose.service': 'db',
    'com.docker.compose.container-number': number,
  });
  const containers = [
    container('other', { labels: labels('blog', '1') }),
    container('second', { labels: labels('shop', '2') }),
    container('left', { labels: labels('shop', '1'), status: 'created' }),
    container('old', { labels: labels('shop', '1') }),
  ];
  const replaced = async (Labels: object) => {
    const json = new JsonReader({ Image: 'alpine', Labels });
    return (await readCreateRequest(json, '', { ...context, containers })).placement.replaced;
  };
  const own = labels('shop', '1');
  assert.equal(await replaced({ ...own, 'com.docker.compose.replace': 'db-1' }), 'id-old');
  assert.equal(await replaced(own), '');
});

test('rescheduling is refused', async () => {
  const read = (body: object) =>
    readCreateRequest(new JsonReader({ Image: 'alpine', ...body }), '', context);
  const Labels = { 'com.docker.swarm.reschedule-policies': '["on-node-failure"]' };
  for (const body of [{ Env: ['reschedule:on-node-failure'] }, { Labels }]) {
    await assert.rejects(read(body), /on-node-failure is not supported.*"service create"/);
  }
  await read({ Env: ['reschedule:off'] });
});

test('rules and links are counted before they are compiled or looked up', async () => {
  const read = (body: object) =>
    readCreateRequest(new JsonReader({ Image: 'alpine', ...body }), '', context);
  const Env = Array(300).fill('constraint:node!=a*');
  await assert.rejects(read({ Env }), /constraints: 300 is over the limit of 256/);
  const HostConfig = { Links: Array(2_000).fill('db:db') };
  await assert.rejects(read({ HostConfig }), /Links: 2000 is over the limit/);
});
