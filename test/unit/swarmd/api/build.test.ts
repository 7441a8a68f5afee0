import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { Listener } from '../../../../swarmd/api/listener.ts';
import { apiBench } from './bench.ts';

const ID = `sha256:${'4'.repeat(64)}`;
const lines = (text: string) =>
  text
    .trim()
    .split('\r\n')
    .map((line) => JSON.parse(line));
const query = (fields: Record<string, string>) => `/build?${new URLSearchParams(fields)}`;

test('what the command line sends by default is a build without limits', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const url = query({
    buildargs: '{"A":"1","unset":null}',
    cachefrom: '[]',
    cgroupparent: '',
    cpuperiod: '0',
    cpusetcpus: '',
    dockerfile: 'Dockerfile',
    labels: '{}',
    memory: '0',
    networkmode: 'default',
    rm: '1',
    shmsize: '0',
    t: 'mine:1',
    target: '',
    ulimits: 'null',
    version: '1',
  });
  const config = {
    'https://index.docker.io/v1/': { Username: 'u' },
    'https://index.docker.io/v1/refresh-token': { username: 'token' },
    'host:5000': { password: 'p' },
  };
  const { status, text } = await call('POST', url, undefined, {
    'x-registry-config': Buffer.from(JSON.stringify(config)).toString('base64url'),
  });
  assert.equal(status, 200);
  assert.deepEqual(lines(text), [
    { stream: 'STEP 1: 0 bytes\n' },
    { aux: { ID } },
    { stream: 'Successfully built 444444444444\n' },
    { stream: 'Successfully tagged mine:1\n' },
  ]);
  const [options] = node.engine.builder.asked;
  assert.deepEqual(options, {
    dockerfile: 'Dockerfile',
    tags: ['mine:1'],
    args: { A: '1' },
    labels: {},
    target: '',
    noCache: false,
    cacheFrom: [],
    pull: false,
    network: 'default',
    platform: '',
    extraHosts: [],
    limits: {
      CgroupParent: '',
      CpuPeriod: 0,
      CpuQuota: 0,
      CpuShares: 0,
      CpusetCpus: '',
      CpusetMems: '',
      Memory: 0,
      MemorySwap: 0,
      ShmSize: 0,
      Ulimits: [],
    },
    auth: { 'docker.io': { username: 'u' }, 'host:5000': { password: 'p' } },
  });
});

test('a quiet build says the id alone, and why it failed', async () => {
  const { call } = await apiBench({ swarm: false });
  assert.deepEqual(lines((await call('POST', query({ q: '1' }))).text), [{ stream: `${ID}\n` }]);
  const failed = await call('POST', query({ target: 'broken' }));
  assert.deepEqual(lines(failed.text).at(-1), {
    errorDetail: { code: 9, message: 'exit status 9' },
    error: 'exit status 9',
    code: 'SWM_INVALID_ARGUMENT',
  });
});

test('what a build cannot do is refused with the reason', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const refused: [Record<string, string>, number, RegExp][] = [
    [{ remote: 'https://x/y.git' }, 501, /send it as a tar/],
    [{ version: '2' }, 501, /DOCKER_BUILDKIT=0/],
    [{ cachefrom: '{}' }, 400, /cachefrom/],
    [{ squash: '1' }, 501, /not squashed/],
    [{ buildargs: '{' }, 400, /expected JSON/],
    [{ buildargs: '{"A":1}' }, 400, /must be a string/],
    [{ memory: 'much' }, 400, /expected an integer/],
  ];
  for (const [fields, status, message] of refused) {
    const answer = await call('POST', query(fields));
    assert.equal(answer.status, status);
    assert.match(answer.json.message, message);
  }
  assert.deepEqual(node.engine.builder.asked, []);
});

test('the cache of builds is in the disk usage, and can be removed', async () => {
  const { call } = await apiBench({ swarm: false });
  const sizes = async () =>
    (await call('GET', '/system/df')).json.BuildCache.map(({ Size }: { Size: number }) => Size);
  assert.deepEqual(await sizes(), [7]);
  assert.equal((await call('POST', '/build/prune?keep-storage=5')).status, 501);
  const { json } = await call('POST', '/build/prune?all=1');
  assert.deepEqual(json, { CachesDeleted: [], SpaceReclaimed: 7 });
  assert.deepEqual(await sizes(), []);
});

test('the cache stays where a filter does not mean it', async () => {
  const { call, node } = await apiBench({ swarm: false });
  const prune = async (filters: object) =>
    (await call('POST', `/build/prune?filters=${encodeURIComponent(JSON.stringify(filters))}`)).json
      .SpaceReclaimed;
  node.engine.builder.cacheUsedAt = Date.now();
  assert.equal(await prune({ until: ['1h'] }), 0);
  assert.equal(await prune({ label: ['a'] }), 0);
  node.engine.builder.cacheUsedAt -= 7_200_000;
  assert.equal(await prune({ until: ['1h'] }), 7);
});

test('without buildkitd, buildx is connected and then told what to do', async () => {
  const { app, call } = await apiBench({ swarm: false });
  await app.ready();
  const listener = new Listener(app.routing, { kind: 'tcp', host: '127.0.0.1', port: 0 });
  await listener.start();
  try {
    const headers = { connection: 'Upgrade', upgrade: 'h2c' };
    const post = (path: string) =>
      request({ host: '127.0.0.1', port: listener.port, method: 'POST', path, headers }).end();
    const upgrade = post('/grpc');
    upgrade.on('response', ({ statusCode }) => upgrade.emit('error', new Error(`${statusCode}`)));
    const [, socket, head] = await once(upgrade, 'upgrade');
    socket.unshift(head);
    const session = connect('http://engine', { createConnection: () => socket });
    const path = '/moby.buildkit.v1.Control/ListWorkers';
    const rpc = session.request({ ':method': 'POST', ':path': path }).end(Buffer.alloc(5));
    const [response] = await once(rpc, 'response');
    session.destroy();
    assert.equal(response['grpc-status'], '9');
    assert.match(decodeURI(response['grpc-message']), /requires buildkitd.*DOCKER_BUILDKIT=0/);
    const [refused] = await once(post('/session'), 'response');
    assert.match((await refused.toArray()).join(''), /requires buildkitd/);
  } finally {
    await listener.stop();
  }
  assert.equal((await call('POST', '/grpc')).status, 400);
});
