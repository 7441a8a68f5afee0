import assert from 'node:assert/strict';
import { test } from 'node:test';
import { apiBench } from './bench.ts';

const lines = (text: string) =>
  text
    .trim()
    .split('\r\n')
    .map((line) => JSON.parse(line));

test('pulling: progress as JSON lines, with the credentials of the header', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const auth = Buffer.from('{"username":"u","password":"p"}').toString('base64url');
  const query = 'fromImage=docker.io/library/busybox&tag=1.36';
  const { status, text } = await call('POST', `/v1.50/images/create?${query}`, undefined, {
    'x-registry-auth': auth,
  });
  assert.equal(status, 200);
  assert.deepEqual(lines(text)[0], { status: 'Pulling from library/x', id: '1.36' });
  assert.deepEqual(node.engine.images.auth, { username: 'u', password: 'p' });
  assert.deepEqual(node.engine.images.calls, ['pull docker.io/library/busybox:1.36']);
  await call('POST', `/images/create?fromImage=busybox&tag=sha256:${'a'.repeat(64)}`);
  assert.equal(node.engine.images.calls[1], `pull busybox@sha256:${'a'.repeat(64)}`);
});

test('pulling: a failure before the first line is an answer, a later one is a line', async () => {
  const { call } = await apiBench({ swarm: false });
  const denied = await call('POST', '/images/create?fromImage=denied&tag=latest');
  assert.deepEqual([denied.status, denied.json.message], [404, 'pull access denied']);
  const broken = await call('POST', '/images/create?fromImage=broken&tag=latest');
  assert.equal(broken.status, 200);
  assert.deepEqual(lines(broken.text).at(-1), {
    errorDetail: { message: 'connection reset' },
    error: 'connection reset',
    code: 'SWM_UNAVAILABLE',
  });
});

test('the list and its filters', async () => {
  const { call } = await apiBench({ swarm: false });
  const tags = async (filters: object) => {
    const query = encodeURIComponent(JSON.stringify(filters));
    const { json } = await call('GET', `/images/json?filters=${query}`);
    return json.flatMap(({ RepoTags }: { RepoTags: string[] }) => RepoTags);
  };
  assert.deepEqual(await tags({}), ['alpine:latest']);
  assert.deepEqual(await tags({ reference: { 'alp*': true } }), ['alpine:latest']);
  assert.deepEqual(await tags({ reference: { 'alpine:3': true } }), []);
  assert.deepEqual(await tags({ dangling: { true: true } }), []);
  assert.deepEqual(await tags({ label: { of: true } }), ['alpine:latest']);
  assert.deepEqual(await tags({ until: ['2026-01-01T00:00:00Z', '2027-01-01'] }), []);
  assert.deepEqual(await tags({ until: ['2026-01-01T00:00:01Z'] }), ['alpine:latest']);
  const { json } = await call('GET', '/images/json');
  assert.equal(json[0].Created, Date.UTC(2026, 0, 1) / 1_000);
});

test('the manifest of an image comes when it is asked for, as docker 29 does', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const [{ Manifests, Id }] = (await call('GET', '/images/json?manifests=1')).json;
  const [{ ID, ImageData, Size }] = Manifests;
  assert.match(ID, /^sha256:3+$/);
  assert.deepEqual(Size, { Content: 3_000_000, Total: 11_000_000 });
  assert.deepEqual(ImageData.Platform, { architecture: 'amd64', os: 'linux' });
  const users = node.engine.list().filter(({ imageId }) => imageId === Id);
  assert.deepEqual(
    ImageData.Containers,
    users.map(({ id }) => id),
  );
  const { json } = await call('GET', '/images/alpine/json?manifests=1');
  assert.deepEqual(json.Manifests, Manifests);
  assert.equal((await call('GET', '/images/json')).json[0].Manifests, undefined);
});

test('one image: inspect, history, tag, removal', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const { json } = await call('GET', '/images/alpine/json');
  assert.equal(json.Architecture, 'amd64');
  assert.equal(json.Created, '2026-01-01T00:00:00Z');
  assert.equal(json.RootFS.Layers.length, 1);
  const [{ Comment, Size }] = (await call('GET', '/images/alpine/history')).json;
  assert.deepEqual([Comment, Size], ['first', 7]);
  const missing = await call('GET', '/images/host:5000/a/b/json');
  assert.deepEqual([missing.status, missing.json.message], [404, 'No such image: host:5000/a/b']);
  const tagged = await call('POST', '/images/alpine/tag?repo=host:5000/x&tag=1');
  assert.equal(tagged.status, 201);
  assert.deepEqual(node.engine.images.calls, ['tag alpine host:5000/x 1']);
  assert.deepEqual((await call('DELETE', '/images/alpine:latest')).json, [
    { Untagged: 'alpine:latest' },
  ]);
  assert.equal((await call('GET', '/images/alpine/unknown')).status, 404);
  assert.equal((await call('POST', '/images/prune')).json.SpaceReclaimed, 5);
});

test('archives go in and out', async () => {
  const { app, call, node } = await apiBench({ swarm: false });
  const post = (url: string, payload = Buffer.alloc(1_000)) =>
    app.inject({
      method: 'POST',
      url,
      payload,
      headers: { 'content-type': 'application/x-tar' },
    });
  assert.deepEqual(lines((await post('/images/load')).body), [
    { stream: 'Loaded image: loaded:1000\n' },
  ]);
  const junk = await post('/images/load', Buffer.from('junk'));
  const message = 'the archive is no tar archive';
  assert.equal(junk.statusCode, 200);
  assert.deepEqual(lines(junk.body), [
    { errorDetail: { message }, error: message, code: 'SWM_INVALID_ARGUMENT' },
  ]);
  assert.equal((await post('/images/create?fromSrc=-', Buffer.from('junk'))).statusCode, 400);
  await post('/images/create?fromSrc=-&repo=mine&tag=1&changes=CMD+x&changes=ENV+a%3Db');
  assert.deepEqual(node.engine.images.calls, [
    'import {"repo":"mine","tag":"1","changes":["CMD x","ENV a=b"]} loaded:1000',
  ]);
  assert.equal((await call('GET', '/images/get?names=alpine')).text, 'alpine;');
  assert.equal((await call('GET', '/images/alpine/get')).text, 'alpine;');
  assert.equal((await call('GET', '/images/get?names=nope')).status, 404);
});

test('pushing: progress and failures as JSON lines, with the credentials of the header', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const auth = Buffer.from('{"username":"u","password":"p"}').toString('base64url');
  const headers = { 'x-registry-auth': auth };
  const url = '/v1.50/images/host:5000/team/app/push';
  const { text } = await call('POST', `${url}?tag=v1`, undefined, headers);
  const digest = `sha256:${'3'.repeat(64)}`;
  assert.deepEqual(lines(text)[1].aux, { Tag: 'v1', Digest: digest, Size: 5 });
  assert.deepEqual(node.engine.images.auth, { username: 'u', password: 'p' });
  const denied = await call('POST', '/images/denied/push');
  assert.deepEqual(lines(denied.text).at(-1).errorDetail, { message: 'denied: no' });
  assert.deepEqual(node.engine.images.calls, ['push host:5000/team/app:v1', 'push denied']);
});

test('an image is here for one platform', async () => {
  const { call } = await apiBench({ swarm: false });
  const statusFor = async (method: string, path: string, architecture: string) => {
    const platform = encodeURIComponent(JSON.stringify({ os: 'linux', architecture }));
    return (await call(method, `/images/${path}?platform=${platform}`)).status;
  };
  for (const path of ['alpine/json', 'alpine/history', 'alpine/get']) {
    assert.equal(await statusFor('GET', path, 'amd64'), 200);
    assert.equal(await statusFor('GET', path, 'arm64'), 404);
  }
  assert.equal(await statusFor('POST', 'alpine/push', 'arm64'), 404);
  const remove = async (architecture: string) => {
    const platforms = encodeURIComponent(JSON.stringify({ os: 'linux', architecture }));
    return (await call('DELETE', `/images/alpine?platforms=${platforms}`)).status;
  };
  assert.deepEqual(
    [await remove('arm64'), await remove(''), await remove('x86_64')],
    [404, 400, 200],
  );
});

test('inspect has the descriptor of the manifest from API 1.48 on', async () => {
  const { call } = await apiBench({ swarm: false });
  const { Descriptor } = (await call('GET', '/v1.48/images/alpine/json')).json;
  assert.deepEqual(Descriptor.platform, { architecture: 'amd64', os: 'linux' });
  assert.equal((await call('GET', '/v1.47/images/alpine/json')).json.Descriptor, undefined);
});

test('X-Registry-Auth is read as Go reads it', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const json = Buffer.from('{"Username":"u","PASSWORD":"???>>>","IdentityToken":null}');
  const login = { username: 'u', password: '???>>>' };
  const cases = [
    [json.toString('base64'), login],
    [json.toString('base64url'), login],
    [btoa(`{"auth":"${btoa('u:???>>>')}"}`), login],
    [btoa('null'), undefined],
    ['123', undefined],
  ] as const;
  for (const [header, auth] of cases) {
    const headers = { 'x-registry-auth': header };
    const { status } = await call('POST', '/images/create?fromImage=a', undefined, headers);
    assert.deepEqual([status, node.engine.images.auth], [200, auth]);
  }
});

test('info shows mirrors, and proxies without their passwords', async () => {
  const { json } = await (await apiBench({ swarm: false })).call('GET', '/info');
  assert.deepEqual(json.RegistryConfig.Mirrors, ['https://mirror.example/']);
  assert.equal(json.HttpsProxy, 'http://xxxxx:xxxxx@proxy.example:3128');
});

test('distribution tells digest and platforms', async () => {
  const { call } = await apiBench({ swarm: false });
  const { json } = await call('GET', '/v1.50/distribution/host:5000/a/nginx:alpine/json');
  assert.equal(json.Descriptor.size, 1_234);
  assert.deepEqual(json.Platforms, [{ architecture: 'amd64', os: 'linux' }]);
  assert.equal((await call('GET', '/distribution/missing/json')).status, 404);
});

test('volumes', async () => {
  const { call } = await apiBench({ swarm: false });
  const created = await call('POST', '/volumes/create', { Name: 'v', Labels: { a: 'b' } });
  assert.equal(created.status, 201);
  assert.equal(created.json.Mountpoint, '/volumes/v');
  assert.equal((await call('POST', '/volumes/create')).status, 201);
  const cluster = { Name: 'c', ClusterVolumeSpec: { Group: 'a' } };
  assert.equal((await call('POST', '/volumes/create', cluster)).status, 501);
  assert.equal((await call('GET', '/volumes')).json.Volumes.length, 2);
  const labelled = encodeURIComponent('{"label":{"a":true}}');
  assert.equal((await call('GET', `/volumes?filters=${labelled}`)).json.Volumes.length, 1);
  const mounted = { Mounts: [{ Type: 'volume', Source: 'v', Target: '/d' }] };
  await call('POST', '/containers/create', { Image: 'alpine', HostConfig: mounted });
  const dangling = encodeURIComponent('{"dangling":{"true":true}}');
  const { json } = await call('GET', `/volumes?filters=${dangling}`);
  assert.deepEqual(json.Volumes[0].Name, 'generated');
  assert.equal((await call('DELETE', '/volumes/v')).status, 204);
  assert.equal((await call('GET', '/volumes/v')).json.message, 'get v: no such volume');
});

test('pruning spares claimed volumes', async () => {
  const { call, node } = await apiBench();
  for (const Name of ['db', 'scratch']) await call('POST', '/volumes/create', { Name });
  node.claimedVolumes = async () => ['db'];
  assert.deepEqual((await call('POST', '/v1.41/volumes/prune')).json.VolumesDeleted, ['scratch']);
  node.claimedVolumes = () => Promise.reject(new Error('no manager is reachable'));
  assert.match((await call('POST', '/v1.41/volumes/prune')).json.message, /services may own them/);
  assert.equal((await call('POST', '/volumes/prune')).status, 200);
});

test('pruning takes what the filters say, and with old clients all volumes', async () => {
  const { call } = await apiBench({ swarm: false });
  await call('POST', '/volumes/create');
  await call('POST', '/volumes/create', { Name: 'v', Labels: { a: 'b' } });
  const volumes = async (filters: object, version = '') => {
    const query = encodeURIComponent(JSON.stringify(filters));
    return (await call('POST', `${version}/volumes/prune?filters=${query}`)).json.VolumesDeleted;
  };
  assert.deepEqual(await volumes({}), ['generated']);
  assert.deepEqual(await volumes({}, '/v1.41'), ['generated', 'v']);
  assert.deepEqual(await volumes({ all: ['true'], label: ['a=b'] }), ['v']);
  assert.deepEqual(await volumes({ all: ['true'], 'label!': ['a'] }), ['generated']);
  const images = async (filters: object) => {
    const query = encodeURIComponent(JSON.stringify(filters));
    return (await call('POST', `/images/prune?filters=${query}`)).json.ImagesDeleted.length;
  };
  assert.equal(await images({ label: ['of=test'], until: ['2026-01-02'] }), 1);
  assert.equal(await images({ label: ['of=other'] }), 0);
  assert.equal(await images({ until: ['2025-12-31'] }), 0);
});

test('disk usage', async () => {
  const { call } = await apiBench({ swarm: false });
  await call('POST', '/volumes/create', { Name: 'v' });
  const HostConfig = { Mounts: [{ Type: 'volume', Source: 'v', Target: '/d' }] };
  await call('POST', '/containers/create?name=c1', { Image: 'alpine', HostConfig });
  const { json } = await call('GET', '/system/df');
  assert.equal(json.LayersSize, 7_000_000);
  assert.deepEqual([json.Images[0].Size, json.Images[0].SharedSize], [8_000_000, 3_000_000]);
  assert.deepEqual([json.Containers[0].SizeRw, json.Containers[0].SizeRootFs], [5, 8_000_005]);
  assert.deepEqual(json.Volumes[0].UsageData, { RefCount: 1, Size: 9 });
  const some = await call('GET', '/system/df?type=volume&type=image');
  assert.deepEqual(Object.keys(some.json), ['LayersSize', 'Images', 'Volumes']);
  assert.equal((await call('GET', '/system/df?type=x')).status, 400);
});

test('old clients get the fields that they know', async () => {
  const { call } = await apiBench({ swarm: false });
  const { json: now } = await call('GET', '/images/alpine/json');
  assert.deepEqual([now.ContainerConfig, now.VirtualSize], [{ Cmd: ['sh'] }, undefined]);
  const { json: old } = await call('GET', '/v1.41/images/alpine/json');
  assert.deepEqual([old.ContainerConfig, old.VirtualSize], [{ Cmd: ['sh'] }, 8_000_000]);
  assert.equal((await call('GET', '/v1.41/images/json')).json[0].VirtualSize, 8_000_000);
});

test('there are no plugins', async () => {
  const { call } = await apiBench({ swarm: false });
  assert.deepEqual((await call('GET', '/v1.50/plugins')).json, []);
  for (const [method, path] of [
    ['GET', 'vieux/sshfs:latest/json'],
    ['POST', 'vieux/sshfs:latest/enable'],
    ['DELETE', 'vieux/sshfs:latest'],
  ] as const) {
    const { json, status } = await call(method, `/plugins/${path}`);
    assert.deepEqual([status, json.message], [404, 'plugin "vieux/sshfs:latest" not found']);
  }
  assert.equal((await call('POST', '/plugins/pull?remote=x')).status, 501);
});

test('a login is tried by the engine', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const serveraddress = 'reg.example:5000';
  const good = await call('POST', '/auth', { username: 'u', password: 'p', serveraddress });
  assert.deepEqual(good.json, { Status: 'Login Succeeded', IdentityToken: '' });
  assert.deepEqual(node.engine.images.calls, ['login u reg.example:5000']);
  const bad = await call('POST', '/auth', { username: 'u', password: 'wrong', serveraddress });
  assert.equal(bad.status, 401);
});

test('committing: the body and the query become one image', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const query = 'container=box&repo=mine&tag=1&comment=c&changes=CMD%20x&changes=USER%20y';
  const { status, json } = await call('POST', `/commit?${query}`, { env: ['A=1'] });
  assert.deepEqual([status, Object.keys(json)], [201, ['Id']]);
  await call('POST', '/commit?container=box&pause=0');
  const options = {
    repo: 'mine',
    tag: '1',
    comment: 'c',
    pause: true,
    changes: ['CMD x', 'USER y'],
  };
  assert.deepEqual(node.engine.images.calls, [
    `commit box ${JSON.stringify({ ...options, config: { Env: ['A=1'] } })}`,
    `commit box ${JSON.stringify({ pause: false, changes: [] })}`,
  ]);
  assert.equal((await call('POST', '/commit')).status, 400);
});
