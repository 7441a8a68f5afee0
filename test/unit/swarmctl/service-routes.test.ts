import assert from 'node:assert/strict';
import { after, before, type TestContext, test } from 'node:test';
import type { ServiceSpec } from '../../../common/api/docker/objects.ts';
import type { ApiRoute } from '../../../common/api/routes.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { FakeEngine, type Route } from './fake-engine.ts';
import { run } from './run.ts';
import { created, spec, task } from './service-fixture.ts';

const CREATE = 'service create --no-resolve-image';
const project = new ProjectDirectory();
const DEPLOY = `stack deploy --resolve-image never -f ${project.file} app`;
const withRoutes = (label: string) => ({
  ...spec,
  Labels: { 'swarm.routes': label },
  UpdateConfig: { Monitor: 1 },
});
const web = {
  ID: 'svc1',
  Version: { Index: 7 },
  Spec: withRoutes('a.test:80,hsts a.test/api:81'),
  PreviousSpec: withRoutes('a.test:82'),
};
let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
  project.compose({ services: { web: { image: 'nginx', 'x-routes': ['a.test:80'] } } });
});
after(async () => {
  project.remove();
  await engine.stop();
});

const swarmctl = (line: string) => run(engine, line.split(' '));
const sentLabel = (path: string) =>
  (engine.sent(`POST ${path}`) as ServiceSpec).Labels?.['swarm.routes'];

/** Each poll of the route gets the next of `states`; the last one stays. */
function serve(states: ApiRoute['State'][] = [], more: Record<string, Route> = {}): void {
  const route = {
    Name: 'a.test',
    Host: 'a.test',
    URL: 'https://a.test/',
    Port: 80,
    ServiceName: 'web',
  };
  engine.serve({
    'GET /info': { json: { Swarm: { NodeFeatureLevel: 3 } } },
    'GET /services': { json: [web] },
    'GET /services/svc1': { json: web },
    'GET /tasks': { json: [task('a', 1, 'running'), task('b', 2, 'running')] },
    'GET /nodes': { json: [{ ID: 'n1', Status: { State: 'ready' } }] },
    'POST /services/create': created,
    'POST /services/svc1/update': { json: {} },
    'GET /routes': () => {
      const State = states.length > 1 ? states.shift() : states[0];
      return { json: [{ ...route, State, Message: 'the cause' }] };
    },
    ...more,
  });
}

/** Lets an hour pass with each poll of the routes. */
function skipTimeouts(t: TestContext): void {
  const now = performance.now.bind(performance);
  const polls = () => engine.requests.filter(({ path }) => path === '/routes').length;
  t.mock.method(performance, 'now', () => now() + polls() * 3_600_000);
}

test('create writes the label, and --detach does not wait', async () => {
  serve();
  const result = await swarmctl(`${CREATE} -d --route A.test:80 --route host=b.test,port=81 nginx`);
  assert.deepEqual(result, { code: 0, stdout: 'svc1\n', stderr: '' });
  assert.equal(sentLabel('/services/create'), 'a.test:80 b.test:81');
});

test('update replaces and removes routes by host and path', async () => {
  const removals = ['a.test/api', 'A.test/api/:81', 'https://a.test/api/', 'host=a.test,path=/api'];
  const cases = [
    ['--route-add a.test:90', 'a.test:90 a.test/api:81'],
    ['--route-rm a.test:80,hsts --route-add b.test:80', 'a.test/api:81 b.test:80'],
    ['--route-rm a.test --route-rm a.test/api', undefined],
    ...removals.map((name) => [`--route-rm ${name}`, 'a.test:80,hsts=365d']),
  ];
  for (const [flags, label] of cases) {
    serve();
    await swarmctl(`service update -d ${flags} svc1`);
    assert.equal(sentLabel('/services/svc1/update'), label, flags);
  }
});

test('mistakes and an older daemon are refused before any write', async () => {
  const cases: [string, RegExp][] = [
    ['service update --route-rm b.test svc1', /no route b\.test; it has a\.test, a\.test\/api/],
    [`${CREATE} --route https://a.test/ nginx`, /not a URL\nWrite a\.test:PORT/],
    [`${CREATE} --route a.test:80 --route a.test:81 nginx`, /given twice/],
    [`${CREATE} --route a.test:80 nginx`, /does not support routes: upgrade/],
    [DEPLOY, /does not support routes: upgrade/],
  ];
  for (const [line, message] of cases) {
    serve([], { 'GET /info': { json: { Swarm: { NodeFeatureLevel: 2 } } } });
    const { code, stderr } = await swarmctl(line);
    assert.match(stderr, message);
    assert.equal(code, 1);
    assert.doesNotMatch(engine.asked.join(), /POST/);
  }
});

test('update flags keep the start-first default, while tasks may overlap', async () => {
  const ordersOf = ({ UpdateConfig, RollbackConfig }: ServiceSpec) => [
    UpdateConfig?.Order,
    RollbackConfig?.Order,
  ];
  const create = async (flags: string) => {
    serve();
    await swarmctl(`${CREATE} -d --route a.test:80 --rollback-delay 1s ${flags} nginx`);
    return engine.sent('POST /services/create') as ServiceSpec;
  };
  const stopFirst = ['stop-first', 'stop-first'];
  assert.deepEqual(ordersOf(await create('--update-order stop-first')), stopFirst);
  assert.deepEqual(ordersOf(await create('--update-delay 1s --device /dev/zero')), stopFirst);
  const Spec = await create('--update-delay 1s');
  assert.deepEqual(ordersOf(Spec), ['start-first', 'start-first']);

  serve([], { 'GET /services/svc1': { json: { ...web, Spec } } });
  await swarmctl('service update -d --mount-add src=data,dst=/data svc1');
  assert.deepEqual(ordersOf(engine.sent('POST /services/svc1/update') as ServiceSpec), stopFirst);
});

test('ls and inspect --pretty show the routes', async () => {
  serve();
  assert.match((await swarmctl('service ls')).stdout, /ROUTES\n.* a\.test, a\.test\/api\n$/);
  const { stdout } = await swarmctl('service inspect --pretty svc1');
  assert.match(stdout, /Routes:\n a\.test\/api:81\n a\.test:80,hsts=365d\n$/);
});

test('create waits for a pending route, and prints its URL unless it is quiet', async () => {
  serve(['pending', 'serving']);
  const { code, stdout, stderr } = await swarmctl(`${CREATE} --route a.test:80 nginx`);
  assert.match(
    stdout,
    /^svc1\n.*is pending: the cause\nRoutes:\n {2}https:\/\/a\.test\/ -> web:80\n$/s,
  );
  assert.deepEqual([code, stderr], [0, '']);
  assert.equal((await swarmctl(`${CREATE} -q --route a.test:80 nginx`)).stdout, 'svc1\n');
});

test('the wait does without the entry nodes when their answers exceed a limit', async () => {
  const json = [{ State: 'serving', URL: 'https://a.test/' }];
  serve([], { 'GET /routes': ({ query }) => (query['nodes'] ? { status: 400 } : { json }) });
  assert.match((await swarmctl(`${CREATE} --route a.test:80 nginx`)).stdout, /https:.*\n$/);
});

test('a route that does not serve fails the command, also when it is repeated', async (t) => {
  skipTimeouts(t);
  const failure = /^route a\.test is failing: the cause\nThe service stays deployed/;
  const cases: [string, ApiRoute['State'], number, RegExp][] = [
    [`${CREATE} --route a.test:80 nginx`, 'failing', 1, failure],
    ['service update --route-add a.test:90 svc1', 'failing', 1, failure],
    ['service rollback svc1', 'failing', 1, failure],
    ['service update --route-add b.test:80 svc1', 'failing', 1, failure],
    ['service scale svc1=1', 'failing', 1, /route a\.test is failing/],
    [`${CREATE} --route a.test:80 nginx`, 'pending', 1, /^route a\.test is pending/],
    [`${CREATE} --route a.test:80 --replicas 0 nginx`, 'failing', 0, /^$/],
  ];
  for (const [line, state, expected, message] of cases) {
    serve([state]);
    const { code, stderr } = await swarmctl(line);
    assert.match(stderr, message, line);
    assert.equal(code, expected, line);
  }
});

test('a deploy shows its routes, and fails for one that does not serve', async (t) => {
  skipTimeouts(t);
  const deploy = (state: ApiRoute['State'], Action: string, Path: string) => {
    const Changes = [{ Kind: 'service', Name: 'web', Action, Fields: [{ Path, To: 'new' }] }];
    serve([state], {
      'POST /stacks/app/deploy': { json: { Revision: 1, Changes, Warnings: [] } },
      'GET /stacks/app': { body: '{"State":"deployed","Revision":1,"Services":[]}\n' },
      'GET /findings': { json: { verdict: 'healthy', findings: [] } },
    });
    return swarmctl(DEPLOY);
  };
  const { stdout } = await deploy('serving', 'create', 'Route[a.test]');
  assert.match(stdout, /x-routes: \+ new\nRoutes:\n.*web:80\nStack app is healthy/);
  assert.match((await deploy('failing', 'update', 'Route[a.test]')).stderr, /stack stays deployed/);
  assert.match((await deploy('failing', 'update', 'Labels.a')).stderr, /stack stays deployed/);
});

const SETTINGS = { json: { Constraints: [], TrustedProxies: [] } };
const CONFIG = { 'GET /routes/config': SETTINGS, 'POST /routes/config': SETTINGS };

test('route config waits for the entry nodes, and keeps formatted output clean', async () => {
  const states: ApiRoute['State'][] = ['failing', 'pending', 'serving', 'failing'];
  serve(states, CONFIG);
  const { code, stdout, stderr } = await swarmctl('route config --http-port 81 --format json');
  assert.deepEqual([code, JSON.parse(stdout), stderr, states], [0, SETTINGS.json, '', ['failing']]);
});

test('route config fails only if a route stops serving, and names each cause once', async (t) => {
  skipTimeouts(t);
  const configure = async (states: ApiRoute['State'][], flags = '') => {
    const routes = (State = 'failing') =>
      [...'abcde'].map((Name) => ({ Name, Host: Name, State, Message: 'busy' }));
    serve([], { ...CONFIG, 'GET /routes': () => ({ json: routes(states.shift()) }) });
    const { code, stderr } = await swarmctl(`route config --http-port 81${flags}`);
    return `${code} ${stderr}`;
  };
  const problem = 'routes a, b, c and 2 more are failing: busy\n';
  assert.match(await configure(['serving']), new RegExp(`^1 ${problem}The settings are saved`));
  assert.equal(await configure(['failing']), `0 WARNING: ${problem}`);
  assert.equal(await configure(['serving'], ' -d'), '0 ');
});

test('cert renew and secret rotate fail if the entry nodes refuse the certificate', async (t) => {
  skipTimeouts(t);
  let serial = 0;
  serve(['serving', 'failing'], {
    'GET /certificates': () => ({ json: [{ Host: 'a.test', Serial: `${++serial}` }] }),
    'POST /certificates/a.test/renew': { status: 204 },
  });
  assert.match((await swarmctl('cert renew a.test')).stderr, /^route a\.test is failing/);

  const secrets = ['pem', 'pem.v2'].map((Name, index) => ({
    ID: Name,
    Spec: { Name, Labels: { 'swarm.version.of': 'pem', 'swarm.version': `${index + 1}` } },
  }));
  let service = { ...web, Spec: withRoutes('a.test:80,cert=pem') };
  serve(['failing'], {
    'POST /secrets/pem/rotate': { json: secrets[1] },
    'GET /secrets/pem.v2': { json: secrets[1] },
    'GET /secrets': { json: secrets },
    'GET /services': () => ({ json: [service] }),
    'GET /services/svc1': () => ({ json: service }),
    'POST /services/svc1/update': () => {
      service = { ...web, Spec: withRoutes('a.test:80,cert=pem.v2') };
      return { json: {} };
    },
  });
  const { code, stderr } = await run(engine, ['secret', 'rotate', 'pem', '-'], { stdin: 'new' });
  assert.match(`${code} ${stderr}`, /^1 web: route a\.test is failing/);
});

test('a guessed command or flag names the real one', async () => {
  for (const line of [
    'route add a.test:80',
    'route rm a.test',
    'service update --route a.test:80 web',
  ])
    assert.match((await swarmctl(line)).stderr, /^error: unknown .*\n.*--route-add.*--route-rm/);
});

test('an allow list is not sent to a daemon that would drop it', async () => {
  for (const line of [
    `${CREATE} -p published=80,target=80,allow=10.0.0.1 nginx`,
    'service update --label-add swarm.ports.allow=80=10.0.0.1 svc1',
  ]) {
    serve();
    assert.match((await swarmctl(line)).stderr, /does not support ports with allow=: .* 0\.4\.0/);
  }
});
