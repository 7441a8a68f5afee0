import assert from 'node:assert/strict';
import { chmodSync, utimesSync } from 'node:fs';
import { after, before, beforeEach, test } from 'node:test';
import type { StackDeployRequest, StackObject } from '../../../../common/api/stacks/stack.ts';
import { progressLines } from '../../../../swarmctl/stack/progress-lines.ts';
import { ProjectDirectory } from '../../../support/project-directory.ts';
import { FakeEngine, type Reply, type Route } from '../fake-engine.ts';
import { FakeTerminal, run } from '../run.ts';

const project = new ProjectDirectory();
const digest = (digit: string) => `sha256:${digit.repeat(64)}`;
const distribution = (digit: string) => ({ json: { Descriptor: { digest: digest(digit) } } });
const PLAN = { BaseRevision: 0, Revision: 1, Changes: [], Warnings: [] };
let engine: FakeEngine;

function status(State: StackObject['State'], Revision = 1): StackObject {
  return { Name: 'app', State, Revision, Services: [] };
}

const jsonLines = (...values: object[]): Reply => ({
  body: values.map((value) => `${JSON.stringify(value)}\n`).join(''),
});

function serve(routes: Record<string, Route> = {}, images: Record<string, string> = {}): void {
  const services = Object.entries(images).map(([key, Image]) => ({
    Spec: { Name: `app_${key}`, TaskTemplate: { ContainerSpec: { Image } } },
  }));
  engine.serve({
    'GET /services': { json: services },
    'GET /findings': { json: { verdict: 'healthy', findings: [] } },
    'POST /stacks/app/deploy': { json: PLAN },
    ...routes,
  });
}

/** Answers each watch request with the next reply. */
function serveWatches(replies: Reply[], routes: Record<string, Route> = {}): void {
  const next: Route = ({ query }) => (query['watch'] && replies.shift()) || { status: 404 };
  serve({ 'GET /stacks/app': next, ...routes });
}

const deploy = (...flags: string[]) =>
  run(engine, ['stack', 'deploy', '-f', project.file, 'app', ...flags]);

function lastRequest(): StackDeployRequest {
  const request = engine.requests.findLast(({ path }) => path === '/stacks/app/deploy');
  return JSON.parse(String(request?.body));
}

async function deployedImages(...flags: string[]): Promise<(string | undefined)[]> {
  const { code, stderr } = await deploy('--detach', ...flags);
  assert.equal(code, 0, stderr);
  const services = lastRequest().Spec.Services.toSorted((a, b) => a.Key.localeCompare(b.Key));
  return services.map(({ Spec }) => Spec.TaskTemplate.ContainerSpec?.Image);
}

async function buildTag(build: object = {}): Promise<string> {
  project.compose({ services: { web: { build: { context: 'web', ...build } } } });
  serve();
  const [tag = ''] = await deployedImages('--dry-run');
  return tag;
}

before(async () => {
  engine = await FakeEngine.start();
});
beforeEach(() => {
  project.compose({ services: { a: { image: 'nginx' }, b: { image: 'nginx:latest' } } });
  project.write('web/Dockerfile', 'FROM scratch\nCOPY . /\n');
  project.write('web/.dockerignore', '*.log\n');
  project.write('web/code', 'one');
});
after(async () => {
  project.remove();
  await engine.stop();
});

test('each image is looked up once', async () => {
  serve({ 'GET /distribution/nginx:latest/json': distribution('2') });
  assert.deepEqual(await deployedImages(), Array(2).fill(`nginx:latest@${digest('2')}`));
  assert.equal(engine.asked.filter((line) => line.includes('distribution')).length, 1);
});

test('--resolve-image chooses which services get a new digest', async () => {
  const [old, latest] = ['1', '2'].map((digit) => `nginx:latest@${digest(digit)}`) as [
    string,
    string,
  ];
  const expected = {
    always: [latest, latest],
    changed: [old, latest],
    never: [old, 'nginx:latest'],
  };
  for (const [mode, images] of Object.entries(expected)) {
    serve({ 'GET /distribution/nginx:latest/json': distribution('2') }, { a: old, b: 'redis:7' });
    assert.deepEqual(await deployedImages('--resolve-image', mode), images, mode);
  }
});

test('a registry outage keeps the deployed digest', async () => {
  const old = `nginx:latest@${digest('1')}`;
  serve({ 'GET /distribution/nginx:latest/json': { status: 503 } }, { a: old, b: old });
  assert.deepEqual(await deployedImages(), [old, old]);
});

test('--with-registry-auth sends the login with each service', async () => {
  const auths = { 'registry.test': { auth: btoa('ann:pw') } };
  project.write('docker/config.json', JSON.stringify({ auths }));
  project.compose({ services: { a: { image: 'registry.test/a' } } });
  const args = ['stack', 'deploy', '-d', '-f', project.file, 'app'];
  const login = async (...flags: string[]) => {
    serve();
    await run(engine, [...args, ...flags], { env: { DOCKER_CONFIG: `${project.path}/docker` } });
    return Buffer.from(lastRequest().Spec.Services[0]?.RegistryAuth ?? '', 'base64url').toString();
  };
  assert.match(await login('--with-registry-auth'), /"ann"/);
  assert.equal(await login(), '');
});

test("a build's tag follows its inputs, but not times or ignored files", async () => {
  const first = await buildTag();
  assert.match(first, /^app-web:[0-9a-f]{12}$/);
  utimesSync(`${project.path}/web/code`, 1, 1);
  project.write('web/debug.log', 'x');
  assert.equal(await buildTag(), first);
  const tags = [first, await buildTag({ args: { A: '1' } })];
  for (const text of ['FROM a', 'FROM b']) tags.push(await buildTag({ dockerfile_inline: text }));
  project.write('web/code', 'two');
  tags.push(await buildTag());
  chmodSync(`${project.path}/web/code`, 0o755);
  tags.push(await buildTag());
  assert.equal(new Set(tags).size, tags.length);
});

test('a deployed build is not repeated, and other services share its image', async () => {
  const image = `${await buildTag()}@${digest('1')}`;
  project.compose({ services: { web: { build: 'web' }, worker: { image: 'app-web' } } });
  serve({}, { web: image });
  assert.deepEqual(await deployedImages(), [image, image]);
  assert.deepEqual(
    engine.asked.filter((line) => /build|images|distribution/.test(line)),
    [],
  );
});

test('a build that gives the deployed image changes no reference', async () => {
  const tag = await buildTag();
  const image = `app-web:0123456789ab@${digest('1')}`;
  const routes = {
    'POST /build': jsonLines(),
    [`GET /images/${tag}/json`]: { json: { Id: digest('a') } },
    [`GET /distribution/${digest('a')}/json`]: distribution('1'),
  };
  serve(routes, { web: image });
  assert.deepEqual(await deployedImages('--build'), [image]);
  assert.ok(
    engine.requests.some(({ path }) => path === '/build'),
    'it was built',
  );
});

test('a refused plan builds nothing, and a failed build deploys nothing', async () => {
  await buildTag();
  serve({ 'POST /stacks/app/deploy': { status: 400, json: { message: 'port in use' } } });
  assert.match((await deploy()).stderr, /port in use/);
  assert.ok(!engine.requests.some(({ path }) => path === '/build'), 'nothing was built');
  serve({ 'POST /build': jsonLines({ errorDetail: { code: 7, message: 'step 2' } }) });
  const { code, stderr } = await deploy();
  assert.deepEqual([code, lastRequest().DryRun], [1, true]);
  assert.match(stderr, /build of web failed.*step 2/);
});

test('--service adds the dependencies that are missing', async () => {
  const image = 'nginx';
  project.compose({
    services: { a: { image }, b: { image }, c: { image, depends_on: ['a', 'b'] } },
  });
  serve({}, { a: image });
  await deployedImages('--service', 'c');
  assert.deepEqual(lastRequest().Only, ['c', 'b']);
});

test('--service uses the image that an unselected service has built', async () => {
  await buildTag();
  project.compose({ services: { cron: { image: 'shop' }, web: { image: 'shop', build: 'web' } } });
  const image = `shop:0123456789ab@${digest('1')}`;
  serve({}, { web: image, cron: image });
  assert.equal((await deployedImages('--service', 'cron'))[0], image);
});

test('the wait survives a broken stream, a server error and a lagging manager', async () => {
  serveWatches([
    jsonLines(status('deploying')),
    { status: 503 },
    jsonLines(status('failed', 0)),
    jsonLines(status('deployed')),
  ]);
  const { code, stdout } = await deploy();
  assert.deepEqual([code, /healthy at revision 1/.test(stdout)], [0, true]);
});

test('"healthy" is printed only if why says so', async () => {
  const object = { type: 'service', id: 'w', name: 'app_web' };
  const findings = [
    { severity: 'warning', object, summary: 'route a.test answers 500', details: [], advice: '' },
  ];
  serveWatches([jsonLines(status('deployed'))], {
    'GET /findings': { json: { verdict: 'degraded', findings } },
  });
  const { code, stdout, stderr } = await deploy();
  assert.equal(code, 0);
  assert.match(stdout, /is deployed with warnings at revision 1/);
  assert.match(stderr, /WARNING: service app_web: route a.test answers 500/);
});

test('an outage that entry nodes report after the rollout fails it, and is rolled back', async () => {
  const Routes = [{ Name: 'a.test', Change: 'worse', Problem: ['requests get 500'] }];
  let isBroken = true;
  serveWatches([jsonLines(status('deployed')), jsonLines(status('rolled-back', 2))], {
    'POST /stacks/app/deploy': {
      json: {
        ...PLAN,
        Changes: [{ Kind: 'service', Name: 'app_web', Action: 'update', Fields: [] }],
      },
    },
    'GET /routes': () => ({
      json: isBroken ? [{ Name: 'a.test', State: 'failing', RequestsFail: true }] : [],
    }),
    'GET /site': ({ query }) => ({
      json: isBroken
        ? { State: query['wait'] === 'true' ? 'failed' : 'pending', Routes }
        : { State: 'succeeded', Routes: [] },
    }),
    'POST /stacks/app/rollback': () => {
      isBroken = false;
      return { json: { ...PLAN, Revision: 2 } };
    },
  });
  const { code, stderr } = await deploy('--rollback-on-failure');
  assert.deepEqual([code, isBroken], [1, false]);
  assert.match(stderr, /requests get 500.*Revision 1 of stack app failed, and was rolled back/s);
});

test('a later revision does not decide the exit code', async () => {
  for (const [State, code] of [
    ['deployed', 0],
    ['superseded', 1],
    ['failed', 1],
  ] as const) {
    const json = [
      { Revision: 1, State },
      { Revision: 2, State: 'deployed' },
    ];
    serveWatches([jsonLines(status('deployed', 2))], { 'GET /stacks/app/revisions': { json } });
    assert.equal((await deploy()).code, code, State);
  }
});

test('removal during a deploy is a failure', async () => {
  serveWatches([jsonLines(status('deploying'), status('removing'))]);
  assert.match((await deploy()).stderr, /stack app was removed/);
});

test('progress fits the screen, and shows the active services', () => {
  const Services = (['ready', 'waiting', 'updating', 'ready'] as const).map((State, i) => ({
    Key: `s${i}`,
    Name: `app_s${i}`,
    State,
    UpToDate: 0,
    Desired: 1,
  }));
  assert.deepEqual(progressLines({ ...status('deploying'), Services }, 3), [
    '  s2  updating   0/1',
    '  2 of 4 services are ready',
  ]);
});

test('a failed deploy suggests a rollback only if an earlier revision succeeded', async () => {
  for (const State of ['deployed', 'failed']) {
    serveWatches([jsonLines(status('failed', 2))], {
      'POST /stacks/app/deploy': { json: { ...PLAN, Revision: 2 } },
      'GET /stacks/app/revisions': {
        json: [
          { Revision: 1, State },
          { Revision: 2, State: 'failed' },
        ],
      },
    });
    assert.equal(
      (await deploy()).stderr.includes('stack rollback app'),
      State === 'deployed',
      State,
    );
  }
});

test('the services of inactive profiles are kept', async () => {
  project.compose({
    services: { a: { image: 'nginx' }, 'b.c': { image: 'nginx', profiles: ['debug'] } },
  });
  serve({}, { 'b-c': 'nginx' });
  await deployedImages('--prune');
  assert.deepEqual(lastRequest().Keep, ['app_b-c']);
});

test('an image that cannot be resolved is a warning of one line', async () => {
  serve({
    'GET /distribution/nginx:latest/json': { status: 404, json: { message: 'no manifest' } },
  });
  assert.match(
    (await deploy('--detach')).stderr,
    /^WARNING: image nginx:latest .*\(no manifest\)\n$/,
  );
});

test('a tag that neither the registry nor a node has is refused', async () => {
  const json = { message: 'manifest for nginx:latest not found: manifest unknown' };
  serve({ 'GET /distribution/nginx:latest/json': { status: 404, json } });
  const { code, stderr } = await deploy('--detach');
  assert.match(stderr, /nginx:latest does not exist.*--resolve-image never/);
  assert.equal(code, 1);
});

test('progress does not call a task that waits for its start ready', () => {
  const service = { Key: 'a', Name: 'app_a', UpToDate: 0, Desired: 1 };
  const Services = [{ ...service, State: 'updating', Message: 'ready' } as const];
  assert.deepEqual(progressLines({ ...status('deploying'), Services }), ['  a  updating   0/1']);
});

test('a dry run shows the data, which a deploy without changes omits', async () => {
  const row = { Service: 'app_a', Slots: [2, 3, 5], Source: 'vol', Target: '/data' };
  const Data = [{ ...row, Outcome: 'per-node', Nodes: ['n1'], NodeCount: 3 }];
  serve({ 'POST /stacks/app/deploy': { json: { ...PLAN, Data } } });
  assert.match(
    (await deploy('--dry-run')).stdout,
    /^Data:\n {2}app_a \(slots 2-3, 5\), vol at \/data: one copy per node, now on n1 and 2 more$/m,
  );
  assert.doesNotMatch((await deploy('--detach')).stdout, /Data:/);
});

const AS_DEPLOYER = {
  'GET /whoami': { json: { Role: 'deployer' } },
  'GET /stacks/app/uploads': { json: { Architecture: 'amd64' } },
};

test("a deployer's dry run fails as the deploy does, before any build", async () => {
  await buildTag();
  const obstacles: [Record<string, Route>, RegExp][] = [
    [{ 'POST /stacks/app/deploy': { status: 403, json: { message: 'host path' } } }, /host path/],
    [{ 'GET /stacks/app/uploads': { status: 404 } }, /upgrade it/],
    [{ 'GET /stacks/app/uploads': { json: { Refusal: 'over the limit' } } }, /over the limit/],
    [{}, /docker: not installed.*--no-build/],
  ];
  for (const [routes, cause] of obstacles) {
    for (const flag of ['--dry-run', '--detach']) {
      serve({ ...AS_DEPLOYER, ...routes });
      const args = ['stack', 'deploy', '-f', project.file, 'app', flag];
      const { code, stderr, stdout } = await run(engine, args, { env: { PATH: '/nonexistent' } });
      assert.match(stderr, cause);
      assert.deepEqual([code, stdout], [1, '']);
    }
  }
});

test("a deployer keeps an admin's build of the same source, but not the reverse", async () => {
  const tag = await buildTag();
  const built = `${tag}@${digest('1')}`;
  const uploaded = built.replace('app-web', 'uploads.swarm.internal/app');
  for (const web of [built, uploaded]) {
    serve(AS_DEPLOYER, { web });
    assert.deepEqual(await deployedImages(), [web]);
  }
  serve({}, { web: uploaded });
  assert.deepEqual(await deployedImages('--dry-run'), [tag]);
});

test('--no-build needs no sources, and deploys the named or the current image', async () => {
  const build = { context: 'absent', ssh: ['default'] };
  project.compose({ services: { a: { build, image: 'registry.test/a:2' }, b: { build } } });
  const registry = { 'GET /distribution/registry.test/a:2/json': distribution('2') };
  serve(registry);
  assert.match((await deploy('--no-build')).stderr, /service b has no image to deploy/);
  const b = `app-b:old@${digest('1')}`;
  serve(registry, { b });
  assert.deepEqual(await deployedImages('--no-build'), [`registry.test/a:2@${digest('2')}`, b]);
});

test('a deploy warns of the canaries that it skipped, and not of earlier ones', async () => {
  const skipped = (Name: string, StartedAt: string) => ({
    Spec: { Name, TaskTemplate: {} },
    CanaryStatus: { Phase: 'skipped', StartedAt, Results: [], Message: 'canary skipped' },
  });
  serveWatches([jsonLines(status('deploying'), status('deployed'))], {
    'GET /services': { json: [skipped('app_a', '2026-01-01'), skipped('app_b', '2026-01-03')] },
    'GET /stacks/app/revisions': { json: [{ Revision: 1, CreatedAt: '2026-01-02' }] },
  });
  const { code, stderr } = await deploy('--quiet', '--resolve-image', 'never');
  assert.deepEqual([code, stderr], [0, 'WARNING: app_b: canary skipped\n']);
});

test('--skip-response-check is sent only to a daemon that knows it', async () => {
  const deployTo = (NodeFeatureLevel: number) => {
    serve({ 'GET /info': { json: { Swarm: { NodeFeatureLevel } } } });
    return deploy('-d', '--resolve-image=never', '--skip-response-check');
  };
  assert.match((await deployTo(4)).stderr, /does not support --skip-response-check.*0\.5\.0/);
  await deployTo(5);
  assert.equal(lastRequest().SkipResponseCheck, true);
});

test('a deploy warns once of an exposed answer, and of the result of the check', async () => {
  const web = { Key: 'web', Name: 'app_web', State: 'updating', UpToDate: 1, Desired: 1 };
  const exposed = { ...status('deploying'), Services: [{ ...web, ExposedAnswer: 'got 503' }] };
  const passed = { ...status('deployed'), Services: [{ ...web, CheckWarning: 'got 403' }] };
  const later = { ...exposed, Services: [{ ...web, ExposedAnswer: 'got 503 for 4s' }] };
  serveWatches([jsonLines(exposed, later, passed)]);
  const { stderr } = await deploy('-q', '--resolve-image=never');
  assert.match(stderr, /^WARNING: .*got 503.*stack rollback app.*\nWARNING: .*got 403\n$/);
});

test('a terminal is asked before data is replaced, and a script is warned', async () => {
  const json = { ...PLAN, ReplacedData: [{ Message: 'emptied' }], Warnings: ['emptied'] };
  const args = ['stack', 'deploy', '-d', '--resolve-image=never', '-f', project.file, 'app'];
  const outcome = async (answer?: string, ...flags: string[]) => {
    const sent: string[] = [];
    const plan: Route = ({ body }) => {
      sent.push(JSON.parse(String(body)).DryRun ? 'plan' : 'deploy');
      return { json };
    };
    serve({ 'POST /stacks/app/deploy': plan }, { a: 'nginx' });
    const terminal = new FakeTerminal();
    terminal.type(`${answer}\n`);
    const { code, stderr } = await run(engine, [...args, ...flags], answer ? { terminal } : {});
    assert.equal(stderr.match(/WARNING: emptied/g)?.length, 1);
    return `${sent}: ${code}`;
  };
  assert.equal(await outcome('n'), 'plan: 1');
  assert.equal(await outcome('y'), 'plan,deploy: 0');
  assert.equal(await outcome('n', '--yes'), 'deploy: 0');
  assert.equal(await outcome('n', '--dry-run'), 'plan: 0');
  assert.equal(await outcome(), 'deploy: 0');
  json.ReplacedData = [];
  assert.equal(await outcome('n'), 'plan,deploy: 0');
});
