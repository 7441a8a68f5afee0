// @covers worker/engine/buildkit worker/engine/image
// @needs docker docker-buildx docker-compose buildkitd

import assert from 'node:assert/strict';
import { mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { PINNED, programPath } from '../../support/tools.ts';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** The real buildx against the real buildkitd. */
const skip = noLab;

let lab: Lab;
let dir: string;

before(async () => {
  if (skip) return;
  dir = await mkdtemp(join(tmpdir(), 'buildx-'));
  await mkdir(join(dir, 'config/cli-plugins'), { recursive: true });
  for (const plugin of ['docker-buildx', 'docker-compose']) {
    await symlink(programPath(plugin, PINNED), join(dir, 'config/cli-plugins', plugin));
  }
  process.env['PATH'] = `${PINNED}:${process.env['PATH']}`;
  lab = await Lab.up({ workers: 0, swarm: false });
  await docker('pull', image('alpine'));
  await docker('tag', image('alpine'), 'only-here');
});
after(async () => {
  await lab?.down();
  if (dir) await rm(dir, { recursive: true });
});

const docker = (...args: string[]) =>
  lab.exec('manager', 'env', 'DOCKER_BUILDKIT=1', `DOCKER_CONFIG=${dir}/config`, 'docker', ...args);
const output = async (...args: string[]) => (await docker('run', '--rm', ...args)).trim();
const caches = async () =>
  lines(await docker('system', 'df', '--format={{.Type}} {{.TotalCount}}')).at(-1);

async function context(files: Record<string, string>): Promise<string> {
  const folder = await mkdtemp(join(dir, 'context-'));
  for (const [name, text] of Object.entries(files)) await writeFile(join(folder, name), text);
  return folder;
}

test('docker build leaves the image on the node, from a base that no registry has', {
  skip,
}, async () => {
  const Dockerfile = `FROM only-here
COPY word /
RUN --mount=type=secret,id=key <<EOF
cat /run/secrets/key >> /word
EOF
CMD cat /word`;
  for (const word of ['first', 'second']) {
    const folder = await context({ Dockerfile, word, key: ' secret' });
    const options = ['--secret', `id=key,src=${folder}/key`, '--iidfile', `${folder}/id`];
    await docker('build', '-t', 'app', '-t', 'app:2', ...options, folder);
    assert.equal(await output('app'), `${word} secret`);
    const id = await docker('inspect', '--format={{.Id}}', 'app:2');
    assert.equal(id.trim(), await readFile(`${folder}/id`, 'utf8'));
  }
  assert.doesNotMatch(await docker('images'), /buildkit/);
});

test('an untagged build has an ID, and a failed one changes nothing', { skip }, async () => {
  const id = await docker(
    'build',
    '-q',
    await context({ Dockerfile: 'FROM app\nCMD echo untagged' }),
  );
  assert.equal(await output(id.trim()), 'untagged');
  const broken = await context({ Dockerfile: 'FROM app\nRUN exit 7' });
  await assert.rejects(docker('build', '-t', 'app', broken), /exit code: 7/);
  assert.equal(await output('app'), 'second secret');
});

test('steps are on the default bridge, unless the build asks for the host', { skip }, async () => {
  const folder = await context({ Dockerfile: 'FROM only-here\nRUN ip -o -4 addr > /seen' });
  const seen = async (...options: string[]) => {
    await docker('build', '-t', 'net', ...options, folder);
    return output('net', 'cat', '/seen');
  };
  const format = '--format={{(index .IPAM.Config 0).Gateway}}';
  const gateway = (await docker('network', 'inspect', format, 'bridge')).trim();
  const onBridge = await seen();
  assert.ok(onBridge.includes(gateway.replace(/\d+$/, '')), onBridge);
  assert.ok(!onBridge.includes(`${gateway}/`), onBridge);
  assert.ok((await seen('--network=host')).includes(`${gateway}/`));
});

test('--push, a base from a registry, and an output to a directory', { skip }, async () => {
  const folder = await context({ Dockerfile: 'FROM only-here\nRUN echo pushed > /word' });
  await docker('build', '--push', '-t', image('pushed'), folder);
  await docker('rmi', image('pushed'));
  const next = await context({ Dockerfile: `FROM ${image('pushed')}\nCMD cat /word` });
  await docker('build', '-t', 'next', next);
  assert.equal(await output('next'), 'pushed');
  const files = await context({ Dockerfile: 'FROM scratch\nCOPY --from=next /word /' });
  await docker('build', '--output', `${files}/out`, files);
  assert.equal(await readFile(`${files}/out/word`, 'utf8'), 'pushed\n');
});

test('docker compose build', { skip }, async () => {
  const folder = await context({
    Dockerfile: 'FROM only-here\nARG WORD\nRUN echo $WORD > /word\nCMD cat /word',
    'compose.yaml': `name: shop
services:
  a: {build: {context: ., args: [WORD=one]}}
  b: {build: {context: ., args: [WORD=two]}}`,
  });
  await docker('compose', '-f', `${folder}/compose.yaml`, 'build');
  assert.deepEqual([await output('shop-a'), await output('shop-b')], ['one', 'two']);
});

test('a daemon that was killed replaces its buildkitd', { skip }, async () => {
  const pid = async () => (await lab.exec('manager', 'cat', '/run/swarm/buildkitd.pid')).trim();
  const old = await pid();
  await lab.verb('kill', 'manager');
  await lab.verb('restart', 'manager');
  await docker('build', '-t', 'later', await context({ Dockerfile: 'FROM app\nRUN touch /later' }));
  assert.equal(await output('later', 'ls', '/later'), '/later');
  assert.notEqual(await pid(), old);
});

test('the cache is counted and pruned, and the images stay whole', { skip }, async () => {
  assert.equal(await caches(), 'Build Cache 1');
  await docker('system', 'prune', '--force');
  assert.equal(await caches(), 'Build Cache 0');
  await docker('save', '--output', join(dir, 'app.tar'), 'app', 'next');
  assert.equal(await output('app'), 'second secret');
});

test('the cache is collected by age and under disk pressure', { skip }, async (t) => {
  const file = join(dir, 'swarmd.yaml');
  const configure = async (text: string) => {
    await writeFile(file, text);
    await lab.exec('manager', 'sh', '-c', 'kill -HUP "$(cat /run/swarm/swarmd.pid)"');
  };
  const relaxed = 'image-gc-high-threshold: 100';
  await writeFile(file, relaxed);
  process.env['SWARMD_FLAGS'] = `--config ${file}`;
  t.after(() => delete process.env['SWARMD_FLAGS']);
  await lab.verb('restart', 'manager');
  const folder = await context({ Dockerfile: 'FROM only-here\nRUN echo whole >/word' });
  for (const strict of [`${relaxed}\nbuild-cache-max-age: 1ms`, 'image-gc-high-threshold: 0']) {
    await docker('build', '-t', 'collected', folder);
    // A reload starts a collection, which must spare a recent cache.
    await configure(`${relaxed}\nbuild-cache-max-age: 1h`);
    assert.equal(await output('collected', 'cat', '/word'), 'whole');
    assert.equal(await caches(), 'Build Cache 1');
    await configure(strict);
    await converges(async () => assert.equal(await caches(), 'Build Cache 0'));
    await configure(relaxed);
    assert.equal(await output('collected', 'cat', '/word'), 'whole');
  }
});

test('stack deploy --builder docker passes secrets and additional contexts', { skip }, async () => {
  const base = await context({ Dockerfile: `FROM ${image('busybox')}\nRUN echo base >/said` });
  const shared = await context({ note: 'shared\n' });
  const build = {
    secrets: ['file', 'variable'],
    additional_contexts: { parent: 'service:base', shared },
  };
  const app = await context({
    key: 'file\n',
    Dockerfile: `FROM parent
COPY --from=shared note /
RUN --mount=type=secret,id=file --mount=type=secret,id=variable cat /note /run/secrets/* >>/said`,
    'compose.yaml': JSON.stringify({
      services: { app: { build, scale: 0 }, base: { build: base, scale: 0 } },
      secrets: { file: { file: 'key' }, variable: { environment: 'KEY' } },
    }),
  });
  await lab.makeSwarm();
  const env = [
    'env',
    '-C',
    app,
    'KEY=variable',
    'DOCKER_BUILDKIT=1',
    `DOCKER_CONFIG=${dir}/config`,
  ];
  // Through another address than docker's, which would otherwise switch to its default context.
  const swarmctl = ['swarmctl', '-H', lab.socket('manager')];
  const deploy = () =>
    lab.exec('manager', ...env, ...swarmctl, 'stack', 'deploy', '--builder=docker', 'shop');
  await deploy();
  const built = await docker(
    'service',
    'inspect',
    '-f{{.Spec.TaskTemplate.ContainerSpec.Image}}',
    'shop_app',
  );
  assert.equal(await output(built.trim(), 'cat', '/said'), 'base\nshared\nfile\nvariable');
  await writeFile(join(shared, 'note'), 'changed');
  await deploy();
  const local = lines(await docker('images', '--format={{.Tag}}', 'localhost/swarmctl-build'));
  assert.equal(local.length, 2, 'one image for each service stays in the builder');
});
