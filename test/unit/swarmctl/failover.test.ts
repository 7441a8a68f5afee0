import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { chmod, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { type TestContext, test } from 'node:test';
import type { Command } from 'commander';
import { MANAGER_OF_HEADER } from '../../../common/api/cluster/manager-precondition.ts';
import { programs } from '../../../packaging/programs.ts';
import { scopeOf } from '../../../swarmctl/contexts/failover/scope.ts';
import { contextPaths, newContext, writeContext } from '../../../swarmctl/contexts/store.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { FakeEngine, type Reply, type Route } from './fake-engine.ts';
import { run } from './run.ts';

const DEAD = 'unix:///nonexistent/cluster.sock';
const SECRET = { ID: 's1', Spec: { Name: 'key' } };
const MANAGER: Readonly<Record<string, Route>> = {
  'GET /swarm': { json: { ID: 'c1' } },
  'HEAD /_ping': {},
  'GET /secrets': { json: [SECRET] },
  'DELETE /users/dana': { status: 204 },
  'DELETE /volumes/vm3/data': { status: 204 },
  'PUT /volume-archive': { json: { Name: 'vm3/data', Owners: [], Warnings: [] } },
};
const LIST = ['secret', 'ls', '-q'];
const REMOVE = ['user', 'rm', 'dana'];

const refusal = (status: number, code: string): Reply => ({
  status,
  json: { message: 'no', code },
});
const always = (route: Route) =>
  Object.fromEntries(Object.keys(MANAGER).map((key) => [key, route]));

async function engine(t: TestContext, routes = MANAGER): Promise<FakeEngine> {
  const started = await FakeEngine.start();
  onEnd(t, () => started.stop());
  started.serve(routes);
  return started;
}

async function contextOf(t: TestContext, ...Hosts: string[]) {
  const env = { DOCKER_CONFIG: await tempDir(t), SWARM_CONTEXT: 'prod' };
  const [host = ''] = Hosts;
  // An SSH context as `cluster create` of 0.3.0 writes it.
  const metadata = host.startsWith('ssh:')
    ? { SwarmClusterID: 'c1', SwarmNodes: { ...Hosts } }
    : { SwarmManagers: { ClusterID: 'c1', Hosts } };
  await writeContext(env, newContext('prod', host, metadata));
  const outageFile = join(dirname(contextPaths(env, 'prod').meta), 'failover.json');
  const swarmctl = (args: readonly string[], stdin = '') => run(undefined, args, { env, stdin });
  return { swarmctl, outageFile };
}

test('every command is classified as cluster-wide or for one node', () => {
  const leaves = (command: Command): Command[] =>
    command.commands.length > 0 ? command.commands.flatMap(leaves) : [command];
  const all = leaves(programs['swarmctl'] as Command);
  assert.ok(all.length > 150, `${all.length} commands`);
  const unclassified = all.filter((command) => !scopeOf(command));
  assert.deepEqual(
    unclassified.map((command) => `${command.parent?.name()} ${command.name()}`),
    [],
    'add them to swarmctl/contexts/failover/scope.ts',
  );
});

test('a working first manager gets the only request', async (t) => {
  const [first, second] = [await engine(t), await engine(t)];
  const { swarmctl } = await contextOf(t, first.host, second.host);
  assert.deepEqual(await swarmctl(LIST), { code: 0, stdout: 's1\n', stderr: '' });
  assert.deepEqual([first.asked, second.asked], [['GET /secrets'], []]);
  assert.equal(first.requests[0]?.headers[MANAGER_OF_HEADER], 'c1');
});

test('reads, writes and uploads pass over dead hosts, workers and other clusters', async (t) => {
  const worker = await engine(t, always(refusal(503, 'SWM_NOT_MANAGER')));
  const stranger = await engine(t, { ...MANAGER, 'GET /swarm': { json: { ID: 'c2' } } });
  const manager = await engine(t);
  const { swarmctl } = await contextOf(t, DEAD, worker.host, stranger.host, manager.host);
  assert.deepEqual(await swarmctl(LIST), {
    code: 0,
    stdout: 's1\n',
    stderr: `WARNING: ${DEAD} is unavailable (no such socket); using the manager ${manager.host}\n`,
  });
  assert.equal((await swarmctl(REMOVE)).code, 0);
  assert.equal((await swarmctl(['volume', 'rm', 'vm3/data'])).code, 0);
  assert.equal((await swarmctl(['volume', 'import', 'vm3/data'], 'tar')).code, 0);
  assert.equal(manager.requests.at(-1)?.body.toString(), 'tar');
  assert.deepEqual([...new Set(stranger.asked)], ['GET /swarm']);
});

test('a write goes to another manager only if the first cannot have run it', async (t) => {
  async function* dies(): AsyncGenerator<string> {
    yield '{';
    throw new Error('killed');
  }
  const cases: [Route, boolean][] = [
    [refusal(421, 'SWM_NO_LEADER'), true],
    [refusal(421, 'SWM_NOT_MANAGER'), true],
    [refusal(503, 'SWM_LOCKED'), true],
    [refusal(503, 'SWM_NO_LEADER'), false],
    [refusal(503, 'SWM_NOT_MANAGER'), false],
    [() => ({ body: dies() }), false],
  ];
  const [first, second] = [await engine(t), await engine(t)];
  const { swarmctl } = await contextOf(t, first.host, second.host);
  for (const [route, isRepeated] of cases) {
    first.serve(always(route));
    second.serve(MANAGER);
    const { code, stderr } = await swarmctl(REMOVE);
    assert.equal(second.asked.includes('DELETE /users/dana'), isRepeated, stderr);
    assert.equal(code, isRepeated ? 0 : 1);
    if (typeof route === 'function') assert.match(stderr, /may have received this change/);
    assert.equal((await swarmctl(LIST)).stdout, 's1\n');
  }
});

test('commands for one node, and -H, never go to another', async (t) => {
  const manager = await engine(t);
  const { swarmctl } = await contextOf(t, DEAD, manager.host);
  const lines = [
    ...['ps', 'info', 'run alpine', 'volume rm data', 'image rm alpine', 'leave --force'],
    ...['node inspect self', 'node ps', 'swarm unlock', 'volume prune -f', '--cluster leave'],
  ];
  for (const line of lines) {
    const { code, stderr } = await swarmctl(line.split(' '));
    assert.notEqual(code, 0, line);
    assert.match(stderr, /acts on one node, so it does not fail over.*swarmctl -H unix:/, line);
  }
  assert.equal((await swarmctl(['-H', DEAD, ...LIST])).code, 1);
  assert.deepEqual(manager.asked, []);
});

test('without a quorum, a manager that responds gives its own answer', async (t) => {
  const leaderless = await engine(
    t,
    always(({ headers }) =>
      headers[MANAGER_OF_HEADER] ? refusal(421, 'SWM_NO_LEADER') : { json: [SECRET] },
    ),
  );
  const own = await contextOf(t, leaderless.host, DEAD);
  assert.deepEqual(await own.swarmctl(LIST), { code: 0, stdout: 's1\n', stderr: '' });
  const other = await contextOf(t, DEAD, leaderless.host);
  assert.equal((await other.swarmctl(LIST)).stdout, 's1\n');
  const none = await contextOf(t, DEAD, 'unix:///nonexistent/2');
  assert.match(
    (await none.swarmctl(LIST)).stderr,
    /No other manager is available:\n {2}unix:\/\/\/nonexistent\/2: no such socket\n$/,
  );
});

test('a manager that never answers is left, and later commands skip it until it is back', async (t) => {
  let asked = () => {};
  const frozen = await engine(
    t,
    always(() => new Promise(() => asked())),
  );
  const request = () =>
    new Promise<void>((resolve) => {
      asked = resolve;
    });
  const manager = await engine(t);
  const { swarmctl, outageFile } = await contextOf(t, frozen.host, manager.host);
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const result = swarmctl(LIST);
  // The request, and then the check that its stall prompts.
  for (const ms of [3_000, 4_000]) {
    await request();
    t.mock.timers.tick(ms);
  }
  assert.match((await result).stderr, /is unavailable \(no response\); using the manager/);
  t.mock.timers.reset();

  assert.match((await swarmctl(REMOVE)).stderr, /using the manager/);
  assert.equal(frozen.asked.at(-1), 'GET /swarm');
  frozen.serve(MANAGER);
  assert.deepEqual(await swarmctl(LIST), { code: 0, stdout: 's1\n', stderr: '' });
  assert.equal(existsSync(outageFile), false);
});

test('over SSH, the failure of ssh decides whether a write is repeated', async (t) => {
  const manager = await engine(t);
  const dir = await tempDir(t);
  const script = `#!/bin/sh
case "$*" in
  -G*) exit ;;
  *'-- down'*) echo 'ssh: connect to host down port 22: Connection timed out' >&2; exit 255 ;;
  *'-- stopped'*) echo 'Cannot connect to swarmd at unix:///run/swarm/swarmd.sock: no such socket.' >&2; exit 1 ;;
  *'-- lost'*) echo 'Timeout, server lost not responding.' >&2; exit 255 ;;
esac
exec '${process.execPath}' -e 'const s = net.connect(process.argv[1]); process.stdin.pipe(s).pipe(process.stdout)' '${manager.host.slice('unix://'.length)}'
`;
  await writeFile(join(dir, 'ssh'), script);
  await chmod(join(dir, 'ssh'), 0o755);
  const { PATH } = process.env;
  process.env['PATH'] = `${dir}:${PATH}`;
  onEnd(t, () => {
    process.env['PATH'] = PATH;
  });
  const remove = async (host: string) =>
    (await (await contextOf(t, `ssh://${host}`, 'ssh://vm2')).swarmctl(REMOVE)).stderr;
  assert.match(await remove('lost'), /may have received this change/);
  assert.equal(manager.requests.length, 0);
  assert.match(await remove('down'), /\(Connection timed out\); using the manager ssh:\/\/vm2\n$/);
  assert.match(await remove('stopped'), /\(swarmd is not running\); using the manager/);
  assert.equal(manager.asked.filter((line) => line.startsWith('DELETE')).length, 2);
});
