import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { bundleCli } from '../../../packaging/bundle-cli.ts';
import { FakeEngine } from '../swarmctl/fake-engine.ts';
import { routes } from '../swarmctl/swarm-fixture.ts';

const directory = fs.mkdtempSync(join(tmpdir(), 'command-line-'));
const probe = join(directory, 'probe.cjs');
let sources: string[];
let engine: FakeEngine;

before(async () => {
  sources = await bundleCli(process.cwd(), directory);
  fs.writeFileSync(probe, `process.on('exit', () => console.error(process.moduleLoadList.join()))`);
  engine = await FakeEngine.start();
  const none = { json: [] };
  const lists = ['services', 'stacks', 'containers/json'].map((path) => [`GET /${path}`, none]);
  engine.serve({ ...routes, ...Object.fromEntries(lists) });
});
after(async () => {
  await engine.stop();
  fs.rmSync(directory, { recursive: true });
});

const newHome = () => fs.mkdtempSync(join(directory, 'home-'));

function swarmctl(HOME: string, command: string, nodeFlags: readonly string[] = []) {
  const args = [...nodeFlags, join(directory, 'swarmctl.cjs'), ...command.split(' ')];
  const options = {
    cwd: fs.existsSync(HOME) ? HOME : directory,
    env: { HOME, SWARM_HOST: engine.host },
  };
  return promisify(execFile)(process.execPath, args, options);
}

/** By path. A cache file that is rewritten gets a new inode. */
function cacheInodes(home: string): Map<string, number> {
  const cache = join(home, '.cache/swarm');
  const paths = fs.readdirSync(cache).map((name) => join(cache, name));
  return new Map(paths.map((path) => [path, fs.statSync(path).ino]));
}

/** The chunks that the commands run in this home have loaded, without the core. */
function loadedChunks(home: string): string[] {
  const names = [...cacheInodes(home).keys()].map((path) => basename(path).replace(/\.v\d.*/, ''));
  return names.filter((name) => name !== 'core').sort();
}

test('swarmctl does not contain gRPC', () => {
  assert.deepEqual(
    sources.filter((path) => /@grpc|protobufjs/.test(path)),
    [],
  );
});

test('a short command loads none of the expensive modules of Node.js', async () => {
  const { stderr } = await swarmctl(newHome(), 'node ls', ['--require', probe]);
  assert.match(stderr, /NativeModule http\b/);
  assert.doesNotMatch(stderr, /NativeModule (tls|crypto|child_process|zlib)\b/);
});

for (const command of ['node ls', 'service ls', 'service ps web', 'stack ls', 'ps']) {
  test(`${command} loads at most 125 kB of code`, async () => {
    const home = newHome();
    await swarmctl(home, command).catch(({ stderr }) =>
      assert.equal(stderr, 'no such service: web\n'),
    );
    const chunks = ['core', ...loadedChunks(home)];
    const sizes = chunks.map((name) => fs.statSync(join(directory, `swarmctl/${name}.js`)).size);
    assert.ok(sizes.reduce((a, b) => a + b) <= 125_000, `${chunks} have ${sizes} bytes`);
  });
}

test('the Compose loader is loaded in a project', async () => {
  const home = newHome();
  fs.writeFileSync(join(home, 'compose.yaml'), 'name: shop\nservices: { web: { image: nginx } }');
  await assert.rejects(swarmctl(home, 'stack ps'), { stderr: /^stack shop is not deployed/ });
  assert.deepEqual(loadedChunks(home), ['commands.stack.services', 'compose.load.load-project']);
});

test('a .env file alone can name the project', async () => {
  const home = newHome();
  fs.writeFileSync(join(home, '.env'), 'COMPOSE_PROJECT_NAME=shop');
  await assert.rejects(swarmctl(home, 'stack ps'), { stderr: /^stack shop is not deployed/ });
});

test('lazy chunks work, and their errors are recognised', async () => {
  const home = newHome();
  assert.equal((await swarmctl(home, 'node ls --format {{.Hostname}}')).stdout, 'host2\nhost10\n');
  await assert.rejects(swarmctl(home, 'node ls --format {{'), {
    stderr: /^template parsing error/,
  });
});

test('a command that sends no request loads no HTTP client, and leaves the core uncached', async () => {
  const home = newHome();
  const { stdout, stderr } = await swarmctl(home, '--version', ['--require', probe]);
  assert.match(stdout, /^swarmctl version/);
  assert.match(stderr, /NativeModule vm\b/);
  assert.doesNotMatch(stderr, /NativeModule http\b/);
  assert.equal(cacheInodes(home).size, 0);
});

test('modules of Node.js that are loaded on first use work', async () => {
  // The path of a Docker context has a hash of its name.
  const env = { HOME: newHome(), DOCKER_CONTEXT: 'prod' };
  const hash = createHash('sha256').update('prod').digest('hex');
  const context = join(env.HOME, '.docker/contexts/meta', hash);
  const Endpoints = { docker: { Host: `unix://${env.HOME}/prod.sock` } };
  fs.mkdirSync(context, { recursive: true });
  fs.writeFileSync(join(context, 'meta.json'), JSON.stringify({ Name: 'prod', Endpoints }));
  const args = [join(directory, 'swarmctl.cjs'), 'node', 'ls'];
  await assert.rejects(promisify(execFile)(process.execPath, args, { env }), {
    stderr: /prod\.sock/,
  });
});

test('the code cache is written once, and replaced when it is truncated', async () => {
  const home = newHome();
  const first = await swarmctl(home, 'node ls');
  assert.match(first.stdout, /host2 +Ready/);
  const written = cacheInodes(home);
  assert.equal(written.size, 2, 'the core and the command');
  assert.deepEqual(await swarmctl(home, 'node ls'), first);
  assert.deepEqual(cacheInodes(home), written);

  const sizes = [...written.keys()].map((path) => [path, fs.statSync(path).size] as const);
  for (const [path, size] of sizes) fs.truncateSync(path, size - 10_000);
  for (const _ of ['removes', 'writes']) assert.deepEqual(await swarmctl(home, 'node ls'), first);
  for (const [path, size] of sizes) {
    assert.ok(fs.statSync(path).size > size - 10_000, `${path} is whole again`);
  }
});

test('an upgrade invalidates the code cache, even if a chunk keeps its length', async (t) => {
  const [home, chunk] = [newHome(), join(directory, 'swarmctl/commands.node.js')];
  await swarmctl(home, 'node ls');
  const source = fs.readFileSync(chunk, 'utf8');
  t.after(() => fs.writeFileSync(chunk, source));
  fs.writeFileSync(chunk, source.replace('"HOSTNAME"', '"NICKNAME"'));
  assert.match((await swarmctl(home, 'node ls')).stdout, /NICKNAME/);
});

test('commands work without a home directory, and share error classes with the core', async () => {
  await assert.rejects(swarmctl(join(directory, 'missing'), 'node inspect nobody'), {
    code: 1,
    stderr: 'Error: no such node: nobody\n',
  });
});

test('a command fails if its output cannot be written', async () => {
  const line = [
    '-c',
    'exec "$@" >/dev/full',
    'sh',
    process.execPath,
    join(directory, 'swarmctl.cjs'),
    'node',
    'ls',
  ];
  const env = { HOME: newHome(), SWARM_HOST: engine.host };
  await assert.rejects(promisify(execFile)('/bin/sh', line, { env }), {
    code: 1,
    stderr: /^cannot write the output: ENOSPC[^\n]*\n$/,
  });
});
