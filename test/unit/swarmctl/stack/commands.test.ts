// biome-ignore-all lint/suspicious/noTemplateCurlyInString: Compose interpolates them
import assert from 'node:assert/strict';
import { after, before, beforeEach, test } from 'node:test';
import { CLUSTER_VOLUMES_PATH } from '../../../../common/api/data/cluster-volumes.ts';
import type { StackMember } from '../../../../common/api/stacks/commands.ts';
import { systemHost } from '../../../../swarmctl/compose/cli.ts';
import { loadExternalVolumes } from '../../../../swarmctl/compose/load/load-project.ts';
import { dueMembers, planActions } from '../../../../swarmctl/stack/lifecycle-plan.ts';
import { ProjectDirectory } from '../../../support/project-directory.ts';
import { FakeEngine } from '../fake-engine.ts';
import { FakeTerminal, run } from '../run.ts';

const project = new ProjectDirectory();
let engine: FakeEngine;

function member(Key: string, init: Partial<StackMember> = {}): StackMember {
  const flags = {
    Started: true,
    Serving: true,
    Completed: false,
    Job: false,
    Unplaced: false,
    OnDemand: false,
  };
  return {
    Key,
    ID: Key,
    Name: `shop_${Key}`,
    State: 'ready',
    UpToDate: 1,
    Desired: 1,
    DependsOn: [],
    ...flags,
    ...init,
  };
}

const WEB = member('web', { DependsOn: [{ Key: 'db', Condition: 'healthy', Restart: true }] });
const stack = (line: string, env = {}) =>
  run(engine, ['stack', ...line.split(' ')], { env: { COMPOSE_FILE: project.file, ...env } });
const removals = () =>
  engine.requests.filter(({ method }) => method === 'DELETE').map(({ path }) => path);

before(async () => {
  engine = await FakeEngine.start();
  project.compose({
    name: '${NAME:-shop}',
    services: { db: { image: '${UNSET:?}', env_file: 'missing', secrets: ['key'] } },
    secrets: { key: { file: 'missing' } },
    volumes: {
      own: null,
      plain: { external: true },
      old: { external: true, name: '${COMPOSE_PROJECT_NAME}_old' },
    },
  });
});
beforeEach(() => {
  engine.serve({
    'GET /services': { json: [] },
    'GET /stacks/shop': { json: { Name: 'shop', Services: [member('db'), WEB] } },
    'GET /stacks/db': { json: { Name: 'db', Services: [member('postgres')] } },
    'GET /stacks/shop/services': { status: 404, json: { message: 'page not found' } },
    'DELETE /stacks/shop': { json: {} },
    'DELETE /stacks/db': { json: {} },
  });
});
after(async () => {
  await engine.stop();
  project.remove();
});

test('the first word is a stack if one has that name, and else a service of the project', async () => {
  const shown = async (line: string, env = {}) => (await stack(`${line} --services`, env)).stdout;
  assert.equal(await shown('ps'), 'db\nweb\n');
  assert.equal(await shown('ps web'), 'web\n');
  assert.equal(await shown('ps db'), 'postgres\n');
  assert.equal(await shown('-p shop ps db'), 'db\n');
  assert.equal(await shown('ps', { NAME: 'db' }), 'postgres\n');
  assert.equal(await shown('ps', { COMPOSE_PROJECT_NAME: 'db' }), 'postgres\n');
});

test('an ambiguous or empty name removes nothing', async () => {
  for (const line of [
    'down web',
    'down -v db',
    'down -v shop web',
    'down -p shop db',
    'down -p ',
    'down ',
    'rm',
    '-p shop rm db',
  ])
    assert.notEqual((await stack(line)).code, 0, line);
  assert.deepEqual(removals(), []);
  for (const line of ['down', 'down shop', 'rm db', 'down -p db']) await stack(line);
  assert.deepEqual(removals(), ['/stacks/shop', '/stacks/shop', '/stacks/db', '/stacks/db']);
});

test('a stack with the name of a service is removed by a script, but not on a terminal', async () => {
  const options = { env: { COMPOSE_FILE: project.file }, terminal: new FakeTerminal() };
  assert.equal((await run(engine, ['stack', 'down', 'db'], options)).code, 1);
  assert.deepEqual(removals(), []);
  await stack('down db');
  assert.deepEqual(removals(), ['/stacks/db']);
});

test('a service or file is not silently taken for the name of a new stack', async (t) => {
  const other = new ProjectDirectory();
  t.after(() => other.remove());
  other.compose({ name: 'blog', services: { web: { image: 'web' }, blog: { image: 'blog' } } });
  const missing = { status: 404, json: { message: 'no such stack' } };
  engine.serve({
    'GET /services': { json: [] },
    ...Object.fromEntries(
      ['web', 'blog', 'prod.yaml'].map((one) => [`GET /stacks/${one}`, missing]),
    ),
  });
  const env = { COMPOSE_FILE: other.file };
  const typed = await run(engine, ['stack', 'up', 'web'], { env, terminal: new FakeTerminal() });
  assert.match(typed.stderr, /^"web" names a new stack.*--service web/m);
  assert.match((await stack('up prod.yaml', env)).stderr, /WARNING: .*use -f prod.yaml/);
  for (const line of ['up blog', 'up -p web', `up -c ${other.file} web`])
    assert.doesNotMatch((await stack(line, env)).stderr, /new stack/);
});

test('the habits of Compose get a hint outside the stack commands', async () => {
  engine.serve({
    'GET /stacks/shop': { json: { Name: 'shop', Services: [WEB] } },
    'GET /services/web': { status: 404, json: { message: 'service web not found' } },
    'GET /volumes/data': { status: 404, json: { message: 'get data: no such volume' } },
    [`GET ${CLUSTER_VOLUMES_PATH}`]: { json: { Volumes: [{ Name: 'shop_data' }] } },
  });
  const hints = {
    'volume inspect data': /Did you mean volume shop_data/,
    'service scale web=3': /Did you mean service shop_web/,
    'compose up -d': /under "swarmctl stack"/,
    'stack scale web=3': /swarmctl service scale/,
  };
  for (const [line, hint] of Object.entries(hints)) {
    const env = { COMPOSE_FILE: project.file };
    const { code, stderr } = await run(engine, line.split(' '), { env });
    assert.match(stderr, hint);
    assert.equal(code, 1);
  }
});

test("in a project's directory, commands that look at a service take its short name", async () => {
  const asked = async (line: string, others: string[] = []) => {
    engine.serve({
      'GET /stacks/shop': { json: { Name: 'shop', Services: [WEB, member('shop')] } },
      'GET /services': { json: others.map((Name) => ({ Spec: { Name } })) },
    });
    await run(engine, line.split(' '), { env: { COMPOSE_FILE: project.file } });
    return engine.asked.filter((one) => !/^GET \/(stacks|services\?)/.test(one))[0] ?? '';
  };
  const requests = {
    'why web': /object=shop_web&/,
    'why web.2': /object=shop_web\.2&/,
    'why web --type node': /object=web&/,
    'why shop': /object=shop&/,
    'why other': /object=other&/,
    'job run web': /^POST \/jobs\/shop_web\/run/,
    'job suspend web': /\/jobs\/shop_web$/,
    'service promote web': /\/services\/shop_web$/,
    'service rm web': /^DELETE \/services\/web$/,
  };
  for (const [line, request] of Object.entries(requests)) assert.match(await asked(line), request);
  assert.match(await asked('why web', ['web']), /object=web&/);
  assert.match(await asked('why web', ['website']), /object=shop_web&/);
});

test('external volumes are read without the variables of services', () => {
  assert.deepEqual(loadExternalVolumes({ stackName: 'shop' }, systemHost(project.path, {})), [
    'plain',
    'shop_old',
  ]);
});

test('an older daemon is told apart from a missing stack', async () => {
  for (const line of ['stop', 'run web'])
    assert.match((await stack(line)).stderr, /upgrade the swarm/);
  assert.match((await stack('stop -p other')).stderr, /stack other is not deployed/);
});

test('a start includes dependencies, and a restart repeats only named jobs', () => {
  const members = [
    member('db'),
    WEB,
    member('job', { Job: true }),
    member('tool', { OnDemand: true }),
  ];
  const plan = (...args: Parameters<typeof planActions>) =>
    Object.fromEntries(planActions(...args));
  assert.deepEqual(plan('start', members, ['web']), { web: 'start', db: 'start' });
  assert.deepEqual(plan('stop', members, ['db']), { db: 'stop' });
  assert.deepEqual(plan('restart', members, ['db']), { db: 'restart', web: 'restart' });
  assert.deepEqual(plan('restart', members, ['db', 'job'], false), {
    db: 'restart',
    job: 'restart',
  });
  assert.deepEqual(plan('restart', members, []), { db: 'restart', web: 'restart', job: 'start' });
});

test('dependencies start first and stop last', () => {
  const due = (action: 'stop' | 'start', members: StackMember[], ...sent: string[]) =>
    dueMembers(planActions(action, members, []), members, new Set(sent)).map(({ Key }) => Key);
  assert.deepEqual(due('start', [WEB, member('db')]), ['db']);
  assert.deepEqual(due('start', [WEB, member('db', { State: 'updating' })], 'db'), []);
  assert.deepEqual(due('start', [WEB, member('db')], 'db'), ['web']);
  assert.deepEqual(due('stop', [WEB, member('db')]), ['web']);
  assert.deepEqual(due('stop', [{ ...WEB, State: 'stopping' }, member('db')], 'web'), []);
  const cyclic = member('db', { DependsOn: [{ Key: 'web', Condition: 'started' }] });
  assert.deepEqual(due('stop', [WEB, cyclic]), ['web', 'db']);
});
