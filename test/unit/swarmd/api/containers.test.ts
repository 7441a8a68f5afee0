import assert from 'node:assert/strict';
import { test } from 'node:test';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { containerCreateFromApi } from '../../../../swarmd/api/convert/engine/container-create.ts';
import { statusText } from '../../../../swarmd/api/convert/engine/container-summary.ts';
import type { ContainerCreateBody, ContainerState } from '../../../../worker/index.ts';
import { type ApiBench, apiBench } from './bench.ts';

async function create({ call }: ApiBench, name: string, body: object = {}): Promise<string> {
  const { status, json } = await call('POST', `/v1.50/containers/create?name=${name}`, {
    Image: 'alpine',
    Cmd: ['sleep', '100'],
    ...body,
  });
  assert.equal(status, 201, JSON.stringify(json));
  return json.Id;
}

test('the life of a container', async () => {
  const bench = await apiBench({ swarm: false });
  const id = await create(bench, 'c1');
  const post = async (action: string) =>
    (await bench.call('POST', `/containers/c1/${action}`)).status;
  assert.equal(await post('start'), 204);
  assert.equal(await post('start'), 304);
  assert.equal(await post('pause'), 204);
  assert.equal(await post('unpause'), 204);
  assert.equal(await post('resize?h=24&w=80'), 200);
  assert.equal(await post('restart?t=1'), 204);
  assert.equal(await post('kill?signal=HUP'), 204);
  assert.equal(await post('stop?t=3&signal=SIGINT'), 304);
  assert.equal(await post('rename?name=c2'), 204);
  assert.equal((await bench.call('GET', '/containers/c2/json')).json.Id, id);
  assert.equal((await bench.call('DELETE', '/containers/c2?force=1&v=1')).status, 204);
  const gone = await bench.call('GET', '/containers/c2/json');
  assert.deepEqual([gone.status, gone.json.message], [404, 'No such container: c2']);
  assert.ok(bench.node.engine.calls.includes('kill HUP'));
  assert.ok(bench.node.engine.calls.includes('stop {"timeout":3,"signal":"SIGINT"}'));
});

test('limits are changed, differences listed, and the file system exported', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const update = await bench.call('POST', '/containers/c1/update', { Memory: 1 << 26 });
  assert.deepEqual([update.status, update.json], [200, { Warnings: ['not now'] }]);
  assert.ok(bench.node.engine.calls.includes('update {"Memory":67108864}'));
  const bad = await bench.call('POST', '/containers/c1/update', { Memory: 'much' });
  assert.equal(bad.status, 400);
  const changes = await bench.call('GET', '/containers/c1/changes');
  assert.deepEqual(changes.json, [{ Path: '/etc/motd', Kind: 0 }]);
  const exported = await bench.call('GET', '/containers/c1/export');
  assert.deepEqual([exported.status, exported.text], [200, 'all of c1']);
  assert.equal((await bench.call('GET', '/containers/nope/export')).status, 404);
});

test('creating: the image must be here, the name free, the body sound', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const refusal = async (body: object, query = '') => {
    const answer = await bench.call('POST', `/containers/create${query}`, body);
    return [answer.status, answer.json.message];
  };
  assert.deepEqual(await refusal({ Image: 'nope' }), [404, 'No such image: nope:latest']);
  const taken = await refusal({ Image: 'alpine' }, '?name=c1');
  assert.equal(taken[0], 409);
  assert.match(String(taken[1]), /^Conflict\. The container name "\/c1" is already in use by/);
  assert.equal((await refusal({}))[0], 400);
  assert.match(String((await refusal({ Image: 'alpine', Env: 'A=b' }))[1]), /Env must be a list/);
  const HostConfig = { Mounts: [{ Type: 'npipe', Target: '/x' }] };
  assert.match(String((await refusal({ Image: 'alpine', HostConfig }))[1]), /mount type unknown/);
  const Ulimits = { HostConfig: { Ulimits: [{ Name: '', Soft: 1, Hard: 1 }] } };
  const unnamed = await refusal({ Image: 'alpine', ...Ulimits });
  assert.match(String(unnamed[1]), /Ulimits\[0\]\.Name must be a ulimit, e\.g\. nofile, found ""/);
  const PortBindings = { '80/tcp': [{ HostPort: 'x' }] };
  const bad = await refusal({ Image: 'alpine', HostConfig: { PortBindings } });
  assert.deepEqual(bad, [400, 'invalid port specification: "x"']);
});

test('the MAC address of a container is that of its first network', () => {
  const MacAddress = '02:42:00:00:00:01';
  const networksOf = (body: object) =>
    containerCreateFromApi(new JsonReader({ Image: 'a', MacAddress, ...body })).NetworkingConfig
      ?.EndpointsConfig;
  assert.deepEqual(networksOf({}), { default: { MacAddress } });
  const NetworkingConfig = { EndpointsConfig: { front: { Aliases: ['a'] } } };
  const HostConfig = { NetworkMode: 'front' };
  assert.deepEqual(networksOf({ HostConfig, NetworkingConfig }), {
    front: { MacAddress, Aliases: ['a'] },
  });
  assert.throws(() => networksOf({ HostConfig: { NetworkMode: 'host' } }), /conflicting options/);
});

test('a command may be one string, names have any case, and strangers are left out', async () => {
  const bench = await apiBench({ swarm: false });
  const body = {
    cmd: 'sleep',
    Entrypoint: null,
    hostConfig: {
      MEMORY: 64e6,
      Shape: 'round',
      portBindings: { '80/tcp': [{ hostPort: '8080' }] },
    },
    networkingConfig: { endpointsConfig: { Front: { aliases: ['web'] } } },
  };
  const id = await create(bench, 'c1', body);
  const { config, hostConfig } = bench.node.engine.get(id);
  assert.deepEqual(config.Cmd, ['sleep']);
  assert.equal(config.Entrypoint, null);
  assert.deepEqual(hostConfig, {
    Memory: 64e6,
    PortBindings: { '80/tcp': [{ HostPort: '8080' }] },
  });
});

test('a MAC address for the whole container is that of its first network', async () => {
  const bench = await apiBench({ swarm: false });
  const MacAddress = '02:42:ac:11:00:02';
  const endpoints = async (body: object) => {
    const id = await create(bench, '', { MacAddress, ...body });
    const { NetworkingConfig } = bench.node.engine.get(id).config as ContainerCreateBody;
    return NetworkingConfig?.EndpointsConfig;
  };
  assert.deepEqual(await endpoints({}), { default: { MacAddress } });
  const EndpointsConfig = { front: { Aliases: ['web'] }, back: {} };
  const HostConfig = { NetworkMode: 'front' };
  assert.deepEqual(await endpoints({ HostConfig, NetworkingConfig: { EndpointsConfig } }), {
    front: { Aliases: ['web'], MacAddress },
    back: {},
  });
  const onlyOne = { NetworkingConfig: { EndpointsConfig: { closed: {} } } };
  assert.deepEqual(await endpoints(onlyOne), { closed: { MacAddress } });
  const refused = async (body: object) =>
    (await bench.call('POST', '/containers/create', { Image: 'alpine', MacAddress, ...body }))
      .status;
  assert.equal(await refused({ HostConfig: { NetworkMode: 'host' } }), 400);
  assert.equal(await refused({ NetworkingConfig: { EndpointsConfig } }), 400);
  const other = { EndpointsConfig: { front: { MacAddress: '02:42:ac:11:00:03' } } };
  assert.equal(await refused({ HostConfig, NetworkingConfig: other }), 400);
});

test('a link is removed, and not the container', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const remove = async (path: string) => (await bench.call('DELETE', `/containers/${path}`)).status;
  assert.equal(await remove('c1/db?link=1'), 204);
  assert.deepEqual(bench.node.engine.calls, ['unlink c1 db']);
  assert.equal(await remove('c1/db'), 404);
  assert.equal(await remove('c1?link=1'), 400);
  assert.equal(await remove('c1'), 204);
});

test('the list shows what runs, or all, or what the filters say', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'up', { Labels: { a: 'b' }, Entrypoint: ['/bin/sh', '-c'], Cmd: ['x y'] });
  await create(bench, 'down', { ExposedPorts: { '80/tcp': {}, '443/tcp': {} } });
  await bench.call('POST', '/containers/up/start');
  const list = async (query: string) => (await bench.call('GET', `/containers/json${query}`)).json;
  const names = async (query: string) =>
    (await list(query)).map(({ Names }: { Names: string[] }) => Names[0]).sort();
  const filter = (json: object) => `?filters=${encodeURIComponent(JSON.stringify(json))}`;
  assert.deepEqual(await names(''), ['/up']);
  assert.deepEqual(await names('?all=1'), ['/down', '/up']);
  assert.equal((await names('?limit=1')).length, 1);
  assert.deepEqual(await names(filter({ status: { created: true } })), ['/down']);
  assert.deepEqual(await names(filter({ name: { '^u': true } })), ['/up']);
  assert.deepEqual(await names(filter({ label: { 'a=b': true } })), ['/up']);
  assert.deepEqual(await names(filter({ ancestor: { alpine: true } })), ['/up']);
  assert.deepEqual(await names(filter({ ancestor: { other: true } })), []);
  assert.deepEqual(await names(filter({ 'is-task': { true: true } })), []);
  assert.deepEqual(await names(filter({ publish: { '8080': true } })), ['/up']);
  assert.deepEqual(await names(`${filter({ expose: { '79-80/tcp': true } })}&all=1`), ['/up']);
  for (const wrong of [{ expose: ['x'] }, { health: ['fine'] }, { status: ['up'] }]) {
    assert.equal((await bench.call('GET', `/containers/json${filter(wrong)}`)).status, 400);
  }
  const [up] = await list('?size=1');
  assert.equal(up.Command, "/bin/sh -c 'x y'");
  assert.equal(up.State, 'running');
  assert.match(up.Status, /^Up /);
  assert.equal(up.SizeRw, 5);
  assert.deepEqual(up.Ports, [{ IP: '0.0.0.0', PrivatePort: 80, PublicPort: 8080, Type: 'tcp' }]);
  const down = (await list('?all=1')).find(({ State }: { State: string }) => State === 'created');
  assert.deepEqual(down.Ports, []);
});

test('the status in words', () => {
  const now = 10_000_000;
  const state = (change: Partial<ContainerState>): ContainerState => ({
    status: 'running',
    pid: 1,
    exitCode: 0,
    error: '',
    oomKilled: false,
    startedAt: now - 300_000,
    finishedAt: now - 7_200_000,
    health: 'none',
    ...change,
  });
  assert.equal(statusText(state({}), now), 'Up 5 minutes');
  assert.equal(statusText(state({ health: 'healthy' }), now), 'Up 5 minutes (healthy)');
  assert.equal(statusText(state({ health: 'starting' }), now), 'Up 5 minutes (health: starting)');
  assert.equal(statusText(state({ status: 'paused' }), now), 'Up 5 minutes (Paused)');
  assert.equal(statusText(state({ status: 'exited', exitCode: 3 }), now), 'Exited (3) 2 hours ago');
  assert.equal(statusText(state({ status: 'created' }), now), 'Created');
});

test('pruning removes what has ended', async () => {
  const bench = await apiBench({ swarm: false });
  const id = await create(bench, 'ended');
  await create(bench, 'running');
  await bench.call('POST', '/containers/running/start');
  const { json } = await bench.call('POST', '/containers/prune');
  assert.deepEqual(json, { ContainersDeleted: [id], SpaceReclaimed: 5 });
});

test('pruning removes the container of a finished task, not that of a starting one', async () => {
  const bench = await apiBench({ swarm: false });
  const { engine } = bench.node;
  const ofTask = (taskId: string) =>
    engine.create({ Image: 'alpine' }, { name: taskId, task: { taskId } });
  const [{ id }] = [await ofTask('finished'), await ofTask('starting')];
  await engine.startContainer(id);
  await bench.call('POST', '/containers/finished/stop');
  const { json } = await bench.call('POST', '/containers/prune');
  assert.deepEqual(json, { ContainersDeleted: [id], SpaceReclaimed: 5 });
});

test('sizes are counted for those who ask', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const sizes = async (url: string) => {
    const { json } = await bench.call('GET', url);
    const { SizeRw, SizeRootFs } = json[0] ?? json;
    return [SizeRw, SizeRootFs];
  };
  assert.deepEqual(await sizes('/containers/json?all=1'), [undefined, undefined]);
  assert.deepEqual(await sizes('/containers/c1/json'), [undefined, undefined]);
  assert.deepEqual(bench.node.engine.calls, []);
  assert.deepEqual(await sizes('/containers/json?all=1&size=1'), [5, 8_000_005]);
  assert.deepEqual(await sizes('/containers/c1/json?size=1'), [5, 8_000_005]);
});

test('top shows the processes', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  assert.deepEqual((await bench.call('GET', '/containers/c1/top?ps_args=aux')).json.Titles, [
    'UID',
    'PID',
    'CMD',
  ]);
});

test('stats: one sample, or two for rates', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const { json: single } = await bench.call('GET', '/containers/c1/stats?stream=0&one-shot=1');
  assert.equal(single.preread, '0001-01-01T00:00:00Z');
  assert.equal(single.precpu_stats.cpu_usage.total_usage, 0);
});

test('archives carry the stat of their path', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const url = '/containers/c1/archive?path=/f';
  const get = await bench.call('GET', url);
  assert.equal(get.text, 'tar bytes');
  assert.equal(get.headers['content-type'], 'application/x-tar');
  const head = await bench.call('HEAD', url);
  const stat = String(head.headers['x-docker-container-path-stat']);
  assert.equal(JSON.parse(Buffer.from(stat, 'base64').toString()).name, 'f');
  assert.equal(head.status, 200);
  const missing = await bench.call('HEAD', '/containers/c1/archive?path=/nope');
  assert.equal(missing.status, 404);
  const put = await bench.app.inject({
    method: 'PUT',
    url: '/containers/c1/archive?path=/tmp&noOverwriteDirNonDir=true',
    payload: Buffer.alloc(2_048),
  });
  assert.equal(put.statusCode, 200);
  assert.deepEqual(bench.node.engine.calls, ['put /tmp 2048']);
  assert.equal((await bench.call('GET', '/containers/c1/archive')).status, 400);
});

test('exec: created, started detached, inspected', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const body = { Cmd: ['ls'], Env: null, User: 'root', WorkingDir: '' };
  const created = await bench.call('POST', '/containers/c1/exec', body);
  assert.equal(created.status, 201);
  const id = created.json.Id;
  assert.equal((await bench.call('POST', `/exec/${id}/start`, { Detach: true })).status, 200);
  assert.equal((await bench.call('POST', `/exec/${id}/resize?h=1&w=2`)).status, 200);
  const { json } = await bench.call('GET', `/exec/${id}/json`);
  assert.deepEqual([json.ProcessConfig.entrypoint, json.ProcessConfig.user], ['ls', 'root']);
  const empty = await bench.call('POST', '/containers/c1/exec', { Cmd: [] });
  assert.deepEqual([empty.status, empty.json.message], [400, 'No exec command specified']);
  assert.equal((await bench.call('GET', '/exec/nope/json')).status, 404);
});

test('a resize needs both sides of the terminal', async () => {
  const bench = await apiBench({ swarm: false });
  await create(bench, 'c1');
  const refusal = async (query: string) =>
    (await bench.call('POST', `/containers/c1/resize?${query}`)).json?.message;
  assert.equal(await refusal('w=80'), 'invalid resize height "": invalid syntax');
  assert.equal(await refusal('h=24&w=-1'), 'invalid resize width "-1": value out of range');
});

test('the list has link names, and annotations from API 1.46', async () => {
  const bench = await apiBench({ swarm: false });
  const Annotations = { team: 'storage' };
  const id = await create(bench, 'db', { HostConfig: { Annotations } });
  await create(bench, 'app', { HostConfig: { Links: [`${id}:sql`] } });
  const listed = async (version: string) => {
    const { json } = await bench.call('GET', `/v${version}/containers/json?all=1`);
    return json.find(({ Id }: { Id: string }) => Id === id);
  };
  assert.deepEqual((await listed('1.46')).Names, ['/db', '/app/sql']);
  assert.deepEqual((await listed('1.46')).HostConfig.Annotations, Annotations);
  assert.equal((await listed('1.45')).HostConfig.Annotations, undefined);
});

test('IPC is shareable by default before API 1.40', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const modeAt = async (version: string) => {
    const { json } = await call('POST', `/v${version}/containers/create?name=at${version}`, {
      Image: 'alpine',
    });
    return node.engine.get(json.Id).hostConfig.IpcMode;
  };
  assert.deepEqual([await modeAt('1.39'), await modeAt('1.40')], ['shareable', undefined]);
});
