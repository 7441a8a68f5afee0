import assert from 'node:assert/strict';
import http from 'node:http';
import { test } from 'node:test';
import { Endpoint, type Service } from '../../../../proto/gen/swarm/objects.ts';
import { type ImageSummary, mergeImages } from '../../../../swarmd/cluster-api/images/merge.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { serviceSpec } from '../../manager/control-fixture.ts';
import { call, create } from './calls.ts';
import { testCluster, WORKER_ID } from './cluster.ts';

test('containers of two nodes are one list, each is reached by any of its names', async (t) => {
  const cluster = await testCluster(t);
  const one = await create(cluster, 'one', 'constraint:node==host1');
  const two = await create(cluster, 'two', 'constraint:node==host2', 'A=1');
  assert.deepEqual([one.status, two.status], [201, 201]);
  assert.equal(cluster.worker.node.engine.get('two').id, two.json.Id);
  assert.deepEqual(cluster.worker.node.engine.get('two').config.Env, ['A=1']);
  const { json } = await call(cluster, 'GET', '/v1.43/containers/json?all=1');
  const names = json.map(({ Names }: { Names: string[] }) => Names[0]);
  assert.deepEqual(names.sort(), ['/host1/one', '/host2/two']);
  for (const name of ['two', 'host2/two', two.json.Id, two.json.Id.slice(0, 8)]) {
    const found = await call(cluster, 'GET', `/containers/${name}/json`);
    assert.deepEqual([found.json.Id, found.json.Node.Name], [two.json.Id, 'host2'], name);
  }
  const wrong = await call(cluster, 'GET', '/containers/host1/two/json');
  assert.deepEqual([wrong.status, wrong.json.message], [404, 'No such container: host1/two']);
  const taken = await create(cluster, 'two', 'constraint:node==host1');
  assert.deepEqual([taken.status, taken.json.code], [409, 'SWM_CONFLICT']);
  const proxied = await call(cluster, 'GET', '/containers/two/logs');
  assert.deepEqual([proxied.status, proxied.json.code], [400, 'SWM_INVALID_ARGUMENT']);
  assert.equal((await call(cluster, 'DELETE', '/containers/host2/two')).status, 204);
  assert.deepEqual(cluster.worker.node.engine.list(), []);
});

test('an exec on another node keeps its output after stdin is closed', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'two', 'constraint:node==host2');
  await call(cluster, 'POST', '/containers/two/start');
  const config = { Cmd: ['cat'], AttachStdin: true, AttachStdout: true, Tty: true };
  const { json } = await call(cluster, 'POST', '/containers/two/exec', config);
  const body = JSON.stringify({ Tty: true });
  const request = http.request({
    socketPath: cluster.socketPath,
    method: 'POST',
    path: `/exec/${json.Id}/start`,
    headers: { connection: 'Upgrade', upgrade: 'tcp', 'content-length': String(body.length) },
  });
  request.setHeader('content-type', 'application/json');
  request.end(body);
  const output = await new Promise<string>((resolve, reject) => {
    request.once('error', reject);
    request.once('response', (response) => reject(new Error(`status ${response.statusCode}`)));
    request.once('upgrade', (_response, socket) => {
      let text = '';
      socket.on('data', (chunk) => {
        text += chunk;
      });
      socket.once('end', () => resolve(text));
      socket.end('typed');
    });
  });
  assert.match(output, /typed/);
});

test('an unreachable node is named, and does not fail the request', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'one', 'constraint:node==host1');
  cluster.cut();
  const list = await call(cluster, 'GET', '/containers/json?all=1');
  assert.equal(list.json.length, 1);
  assert.match(String(list.headers['warning']), /node host2 is unreachable: the cable is out/);
  const info = await call(cluster, 'GET', '/info');
  const lines = info.json.SystemStatus.map((line: string[]) => line.join(':'));
  assert.ok(lines.includes(' └ Status:Unhealthy'), lines.join('\n'));
  assert.equal(info.json.Containers, 1);
  const lost = await call(cluster, 'GET', '/containers/two/json');
  assert.match(lost.json.message, /^No such container: two \(not searched: host2/);
  const refused = await create(cluster, 'new', 'constraint:node==host2');
  assert.match(refused.json.message, /^no node fits\. host1: constraint node==host2; host2: /);
});

test('a node that gossip considers dead gets a short timeout', async (t) => {
  const clock = new VirtualClock();
  const cluster = await testCluster(t, clock);
  const members = [{ nodeId: WORKER_ID, alive: false }];
  t.mock.method(cluster.manager.node.netdriver, 'members', () => members);
  const tried = cluster.freeze();
  const list = call(cluster, 'GET', '/containers/json');
  await tried;
  await clock.advance(200);
  assert.match(String((await list).headers['warning']), /node host2 is not responding/);
});

test('swarm routes are served by the manager itself', async (t) => {
  const cluster = await testCluster(t);
  const nodes = await call(cluster, 'GET', '/v1.43/nodes');
  assert.equal(nodes.json.length, 2);
  assert.equal((await call(cluster, 'GET', '/_ping')).status, 200);
  const networks = await call(cluster, 'GET', '/networks');
  const names = networks.json.map(({ Name }: { Name: string }) => Name);
  assert.ok(names.includes('host2/bridge'), names.join());
  cluster.manager.node.become({ role: 'worker' }, undefined);
  assert.equal((await call(cluster, 'GET', '/containers/json')).status, 503);
});

test('usage covers all nodes, with an error for each unreachable one', async (t) => {
  const cluster = await testCluster(t);
  await create(cluster, 'two', 'constraint:node==host2');
  const usage = async () => {
    const { json } = await call(cluster, 'GET', '/v1.43/cluster/usage');
    return json.nodes.map(({ name, usage, error }: Record<string, unknown>) => [
      name,
      (usage as { containers: { name: string }[] } | undefined)?.containers.map(({ name }) => name),
      error,
    ]);
  };
  assert.deepEqual(await usage(), [
    ['host1', [], undefined],
    ['host2', ['two'], undefined],
  ]);
  cluster.cut();
  const [, unreachable] = await usage();
  assert.deepEqual(unreachable?.slice(0, 2), ['host2', undefined]);
  assert.match(unreachable?.[2], /node host2 is unreachable: the cable is out/);
});

test('images list their nodes and services, and prune keeps service images', async (t) => {
  const cluster = await testCluster(t);
  const { control } = cluster.manager.control;
  const container = (image: string) => ({
    task: { runtime: { $case: 'container' as const, container: { image } } },
  });
  const { id } = (
    await control.createService({ spec: serviceSpec('web', container('docker.io/library/alpine')) })
  ).service;
  await control.createService({
    spec: serviceSpec('odd', container(`alpine@sha512:${'1'.repeat(128)}`)),
  });
  const list = async () => (await call(cluster, 'GET', '/images/json')).json;
  const [image] = await list();
  assert.deepEqual([image.Nodes, image.Services], [['host1', 'host2'], ['web']]);
  const all = `/images/prune?filters=${encodeURIComponent('{"dangling":["false"]}')}`;
  const kept = await call(cluster, 'POST', all);
  assert.deepEqual(kept.json.ImagesDeleted, []);
  await control.removeService({ id });
  cluster.cut();
  const pruned = await call(cluster, 'POST', all);
  assert.deepEqual(pruned.json.ImagesDeleted, [{ Deleted: image.Id }]);
  assert.deepEqual(pruned.json.Nodes[0], { Name: 'host1', SpaceReclaimed: 5 });
  assert.equal(pruned.json.Nodes[1].Name, 'host2');
  assert.match(pruned.json.Nodes[1].Error, /the cable is out/);
});

test('an image is in use by the containers of all nodes', () => {
  const on = (node: string) => {
    const Manifests = [{ ImageData: { Containers: [`of ${node}`] } }];
    return { node, images: [{ Id: 'one', RepoTags: [], RepoDigests: [], Created: 0, Manifests }] };
  };
  const [image] = mergeImages([on('a'), on('b')], []);
  assert.deepEqual(image?.Manifests[0]?.ImageData.Containers, ['of a', 'of b']);
});

test('a tag counts for a service only if no node has the digest in its spec', () => {
  const digest = `nginx@sha256:${'1'.repeat(64)}`;
  const needed = [{ service: 'web', names: [digest, 'nginx:latest'] }];
  const image = (Id: string, RepoTags: string[], RepoDigests: string[]) => {
    return { Id, RepoTags, RepoDigests, Created: 0 };
  };
  const services = (...images: ImageSummary[]) =>
    mergeImages([{ node: 'a', images }], needed).map(({ Services }) => Services);
  const newer = image('new', ['nginx:latest'], []);
  assert.deepEqual(services(newer), [['web']]);
  assert.deepEqual(services(newer, image('old', [], [digest])), [[], ['web']]);
});

test('an ambiguous volume name is refused', async (t) => {
  const cluster = await testCluster(t);
  for (const { node } of [cluster.manager, cluster.worker]) {
    await node.engine.volumes.create({ name: 'data' });
  }
  const using = (volume: string, ...Env: string[]) => {
    const body = { Image: 'alpine', Env, HostConfig: { Binds: [`${volume}:/data`] } };
    return call(cluster, 'POST', '/containers/create', body);
  };
  const { json, status } = await using('data');
  const message = 'volume data is on 2 nodes: specify host1/data or host2/data';
  assert.deepEqual([status, json.message], [409, message]);
  assert.equal((await using('host2/data')).status, 201);
  assert.equal((await using('data', 'constraint:node==host1')).status, 201);
  assert.equal((await using('new')).status, 201);
  for (const { node } of [cluster.manager, cluster.worker]) {
    await node.engine.volumes.create({ name: 'home', options: { type: 'nfs', device: ':/home' } });
  }
  assert.equal((await using('home')).status, 201);
});

test('a port that a service has on every node is refused before anything is made', async (t) => {
  const cluster = await testCluster(t);
  const { control, store } = cluster.manager.control;
  const { id } = (await control.createService({ spec: serviceSpec('web') })).service;
  const endpoint = Endpoint.fromPartial({ ports: [{ publishedPort: 8080, targetPort: 80 }] });
  await store.update((tx) =>
    tx.update('service', { ...(tx.get('service', id) as Service), endpoint }),
  );
  const publishing = (port: string) => {
    const HostConfig = { PortBindings: { [port]: [{ HostPort: '8080' }] } };
    return call(cluster, 'POST', '/containers/create', { Image: 'alpine', HostConfig });
  };
  assert.match(
    (await publishing('80/tcp')).json.message,
    /service web publishes port 8080\/tcp on all/,
  );
  assert.equal((await publishing('80/udp')).status, 201);
});

test('objects on an unreachable node are not reported as missing, and a pull names the node', async (t) => {
  const cluster = await testCluster(t);
  cluster.cut();
  for (const path of ['containers/host2/a?force=1', 'volumes/host2/a', 'networks/host2/a']) {
    const { json, status } = await call(cluster, 'DELETE', `/${path}`);
    assert.deepEqual([status, json.message], [503, 'node host2 is unreachable: the cable is out']);
  }
  for (const path of ['containers/x?force=1', 'volumes/x?force=1', 'networks/x', 'images/x']) {
    const { json, status } = await call(cluster, 'DELETE', `/${path}`);
    assert.equal(status, 503, path);
    assert.match(json.message, /^nothing was removed: .* node host2 is unreachable/);
  }
  const pull = async (query: string) =>
    (await call(cluster, 'POST', `/images/create?fromImage=redis&tag=1${query}`)).text;
  assert.match(await pull(''), /Failed on host2: .*the cable is out/);
  assert.match(await pull('&constraint=ostype==linux'), /Failed on host2/);
  assert.doesNotMatch(await pull('&constraint=node==host1'), /host2/);
});
