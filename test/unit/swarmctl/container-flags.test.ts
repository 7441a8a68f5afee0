import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { after, before, beforeEach, test } from 'node:test';
import { promisify } from 'node:util';
import { programPath } from '../../support/tools.ts';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';

const API_VERSION = '1.48';
const LIMITS =
  '--blkio-weight 300 -c 5 --cpuset-cpus 0 --cpuset-mems 0 -m 1g --memory-reservation 9m --memory-swap -1 --pids-limit 7';
let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());
beforeEach(() => {
  const paths = ['/containers/create', '/containers/c/update', '/commit'];
  const routes = paths.flatMap((path) => [`POST ${path}`, `POST /v${API_VERSION}${path}`]);
  engine.serve({
    ...Object.fromEntries(routes.map((route) => [route, { json: { Id: 'id' } }])),
    'HEAD /_ping': { headers: { 'Api-Version': API_VERSION, Ostype: 'linux' } },
    'GET /containers/c/changes': { json: [0, 1, 2].map((Kind) => ({ Kind, Path: `/a\n${Kind}` })) },
  });
});

const swarmctl = (line: string) => run(engine, line.split(' '));

/** Drops the zero values that Go sends for unset fields. */
function withoutZeros(json: string): unknown {
  return JSON.parse(json || 'null', (key, value) => {
    const isEmpty = !value || (typeof value === 'object' && !Object.values(value).some(Boolean));
    return isEmpty || (key === 'MemorySwappiness' && value === -1) ? undefined : value;
  });
}

for (const line of [
  'create --net a --network b --net-alias x --network-alias y --dns-opt ndots:2 --dns-option rotate app',
  'create --pid container:a --ipc shareable --uts host --cgroupns private --userns host app',
  'create --volumes-from a:ro --volumes-from b --volume-driver local --link a:b app',
  'create --device-read-bps /dev/a:1mb --device-write-bps /dev/b:2k --device-read-iops /dev/c:3 --device-write-iops /dev/d:4 --blkio-weight-device /dev/e:50 app',
  `create ${LIMITS} --cpus 0 --cpu-quota 5000 -a stderr -i --gpus device=0 --gpus device=1 app`,
  `update ${LIMITS} --cpus 1.5 --restart on-failure:3 c`,
  'container update --cpu-period 2000 --cpu-quota -1 c',
  'commit -a me -m why -c USER -p=false c example.com/app:1',
  'container commit c example.com/app',
]) {
  test(`sends what docker sends: ${line}`, async () => {
    const env = { DOCKER_CONFIG: '/nonexistent', DOCKER_HOST: engine.host };
    await promisify(execFile)(programPath('docker'), line.split(' '), { env });
    assert.equal((await swarmctl(line)).stderr, '');
    const [theirs, ours] = engine.requests
      .filter(({ method }) => method === 'POST')
      .map(({ body, query }) => [String(body), JSON.stringify(query)].map(withoutZeros));
    assert.deepEqual(ours, theirs);
  });
}

for (const [line, message] of [
  ['run --cpu-count 2 app', /Windows containers; use --cpus/],
  ['run --isolation hyperv app', /Windows containers/],
  ['run --storage-opt size=1g app', /no quota/],
  ['run --use-api-socket app', /--api-socket ROLE/],
  ['run --disable-content-trust=false app', /signatures/],
  ['run --blkio-weight 5 app', /from 10 to 1000/],
  ['run --device-read-bps 10m app', /a block device and a value/],
  ['run --device-read-iops /dev/a:1k app', /not an integer/],
  ['start --checkpoint a c', /CRIU/],
  ['update --cpu-rt-runtime 5 c', /real-time/],
  ['update c', /nothing to update/],
  [`commit c app@sha256:${'0'.repeat(64)}`, /digest/],
] as const) {
  test(`refuses ${line}`, async () => {
    const { code, stderr } = await swarmctl(line);
    assert.notEqual(code, 0);
    assert.match(stderr, message);
    assert.deepEqual(engine.asked, []);
  });
}

test('update goes on after a missing container, and warns that 0 removes no limit', async () => {
  const { code, stderr, stdout } = await swarmctl('update --cpus 0 missing c');
  assert.deepEqual([code, stdout], [1, 'c\n']);
  assert.match(stderr, /--cpus 0 keeps the current limit.*not found/s);
});

test('diff prints one line per change', async () => {
  assert.equal((await swarmctl('diff c')).stdout, 'C /a\\n0\nA /a\\n1\nD /a\\n2\n');
});
