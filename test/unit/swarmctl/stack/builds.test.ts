import assert from 'node:assert/strict';
import { chmodSync, readFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { withProgress } from '../../../../swarmctl/images/build-progress.ts';
import type { Context } from '../../../../swarmctl/output/context.ts';
import { ProjectDirectory } from '../../../support/project-directory.ts';
import { FakeEngine, type Route } from '../fake-engine.ts';
import { run } from '../run.ts';

const project = new ProjectDirectory();
const PLAN = { BaseRevision: 0, Revision: 1, Changes: [], Warnings: [] };
const CACHED = [{ stream: 'STEP 1/2: FROM scratch\nSTEP 2/2: COPY . /\n--> Using cache 12\n' }];
let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
  project.write('web/Dockerfile', 'FROM scratch\nCOPY . /\n');
});
after(async () => {
  project.remove();
  await engine.stop();
});

function deploy(model: object, messages: object[], flags: string[] = [], routes = {}, env = {}) {
  project.compose(model);
  const served: Record<string, Route> = {
    'GET /services': { json: [] },
    'POST /stacks/app/deploy': { json: PLAN },
    'POST /build/context': { json: { Missing: [] } },
    'POST /build': { body: messages.map((one) => `${JSON.stringify(one)}\n`).join('') },
    ...routes,
  };
  const Id = `sha256:${'a'.repeat(64)}`;
  served[`GET /distribution/${Id}/json`] = { json: { Descriptor: { digest: Id } } };
  // An image exists once a build has asked for its tag.
  const inspect: Route = ({ path }) =>
    engine.requests.some(({ search }) =>
      new URLSearchParams(search).getAll('t').includes(path.split('/')[2] ?? ''),
    )
      ? { json: { Id } }
      : { status: 404 };
  const get = (_: unknown, key: string) => (key.startsWith('GET /images/') ? inspect : served[key]);
  engine.serve(new Proxy<typeof served>(served, { get }));
  return run(engine, ['stack', 'deploy', '-d', '-f', project.file, 'app', ...flags], { env });
}

const built = (stdout: string) => [...stdout.matchAll(/^Built (.*) in /gm)].map(([, keys]) => keys);
const ONE = { services: { web: { build: 'web' } } };
const THREE = {
  services: { web: { build: 'web' }, cron: { build: 'web' }, job: { build: 'web' } },
};

test('services with the same build are built once, and each gets its own tag', async () => {
  const { stdout, stderr } = await deploy(THREE, CACHED);
  assert.equal(stderr, '');
  assert.match(stdout, /^Built (\w+, ){2}\w+ in [\d.]+s\nStack app has no changes.\n$/);
  assert.equal(engine.requests.filter(({ path }) => path === '/build').length, 1);
  const { Spec } = JSON.parse(
    String(engine.requests.findLast(({ path }) => path.endsWith('/deploy'))?.body),
  );
  for (const { Key, Spec: own } of Spec.Services) {
    const { Image } = own.TaskTemplate.ContainerSpec;
    assert.match(Image, new RegExp(`^app-${Key}:[0-9a-f]{12}@sha256:`));
  }
});

test('a deploy leases its images from before the build until it is sent or refused', async () => {
  const steps = () =>
    engine.requests
      .flatMap(({ body, path }) => {
        if (path.endsWith('/image-lease')) return `lease:${JSON.parse(String(body)).Images.length}`;
        return /(build|deploy)$/.exec(path)?.[1] ?? [];
      })
      .join(' ');
  await deploy(ONE, CACHED);
  assert.match(steps(), /lease:1 build lease:2 deploy lease:0$/);
  await deploy(ONE, CACHED, [], { 'POST /build': { status: 500 } });
  assert.match(steps(), /lease:1 build lease:0$/);
});

test('builds that differ in anything are not merged', async () => {
  project.write('other/Dockerfile', 'FROM scratch\n');
  for (const name of ['one', 'two']) project.write(name, name);
  const variants = [
    {},
    { context: 'other' },
    { dockerfile_inline: 'FROM scratch' },
    { target: 'a' },
    { args: { A: '1' } },
    { platforms: ['linux/arm64'] },
    { labels: { a: '1' } },
    { no_cache: true },
    { pull: true },
    { network: 'none' },
    { additional_contexts: { a: 'other' } },
    { secrets: [{ source: 'one', target: 'key' }] },
    { secrets: [{ source: 'two', target: 'key' }] },
  ];
  const services = Object.fromEntries(
    variants.map((variant, index) => [`s${index}`, { build: { context: 'web', ...variant } }]),
  );
  const secrets = { one: { file: 'one' }, two: { file: 'two' } };
  const { stdout, stderr } = await deploy({ services, secrets }, CACHED);
  assert.deepEqual(built(stdout).sort(), Object.keys(services).sort(), stderr);
});

test('a build on the client runs once too', async () => {
  project.write('bin/buildah', `#!/bin/sh\necho "$1" >>${project.path}/calls\n[ "$1" != push ]\n`);
  chmodSync(`${project.path}/bin/buildah`, 0o755);
  const routes = { 'GET /stacks/app/uploads': { json: { Architecture: 'amd64' } } };
  const env = { PATH: `${project.path}/bin` };
  const { stdout } = await deploy(THREE, [], ['--builder', 'buildah'], routes, env);
  assert.match(stdout, /^Built (\w+, ){2}\w+ with buildah in /);
  assert.equal(readFileSync(`${project.path}/calls`, 'utf8'), 'info\nbuild\npush\n');
});

test('a failure prints the end of its step, also with --quiet', async () => {
  const lines = Array.from({ length: 150 }, (_, index) => ({ stream: `line ${index}\n` }));
  const failure = { errorDetail: { code: 7, message: 'exit status 7' } };
  const messages = [...CACHED, { stream: 'STEP 3/3: RUN make\n' }, ...lines, failure];
  const { code, stderr, stdout } = await deploy(ONE, messages, ['--quiet']);
  assert.deepEqual([code, stdout], [1, '']);
  assert.match(
    stderr,
    /^Building web failed after .*:\n {2}> RUN make\n {2}\(50 lines omitted.*\n {2}line 50\n/,
  );
  assert.match(stderr, /line 149\nthe build of web failed.*exit status 7/);
});

test('warnings stay visible, and --progress plain shows everything', async () => {
  const warning = { stream: '[Warning] one or more build args were not consumed: [A]\n' };
  const { stderr } = await deploy(ONE, [warning, ...CACHED, warning]);
  assert.equal(stderr, 'WARNING: build of web: one or more build args were not consumed: [A]\n');
  const { stdout } = await deploy(ONE, CACHED, ['--progress', 'plain']);
  assert.match(stdout, /^Building web\nSTEP 1\/2.*Using cache 12\nBuilt web in/s);
});

test('a long build updates one line on a terminal, and has a heartbeat in a pipe', async () => {
  const output = async (isTerminal: boolean) => {
    let [text, now, pending] = ['', 0, { ms: 0, fire: () => {} }];
    const write = (more: string) => {
      text += more;
    };
    const context = { isTerminal, out: { write, raw: { write } } } as unknown as Context;
    const setTimer = (ms: number, fire: () => void) => {
      pending = { ms, fire };
      return { cancel: () => {} };
    };
    const clock = { now: () => now, monotonic: () => now, setTimer };
    await withProgress(context, { action: 'build', subject: 'web', clock }, {}, async (sink) => {
      sink({ status: 'Pulling from library/python', id: '3' });
      sink({ status: 'Downloading', id: 'a', progressDetail: { current: 1e6, total: 5e6 } });
      now += pending.ms;
      pending.fire();
    });
    return text;
  };
  assert.equal(
    await output(false),
    'Building web (30s): pulling python:3, 1MB/5MB\nBuilt web in 30s\n',
  );
  assert.deepEqual((await output(true)).split('\n\x1b[1A\r\x1b[J'), [
    'Building web (0s)',
    'Building web (0s): pulling python:3',
    'Building web (1s): pulling python:3, 1MB/5MB',
    'Built web in 1s\n',
  ]);
});
