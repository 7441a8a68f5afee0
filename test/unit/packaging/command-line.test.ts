import assert from 'node:assert/strict';
import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import type { Plugin } from 'esbuild';
import { bundleCli } from '../../../packaging/bundle-cli.ts';
import { readCache } from '../../../packaging/code-cache.ts';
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

/** The chunks that the commands run in this home have loaded, from the code cache. */
function loadedChunks(home: string): string[] {
  const paths = [...cacheInodes(home).keys()];
  return paths.flatMap((path) => [...(readCache(path)?.keys() ?? [])]);
}

function sourcesOf(chunk: string): string[] {
  return JSON.parse(fs.readFileSync(join(directory, 'swarmctl', `${chunk}.map`), 'utf8')).sources;
}

test('no module is in two chunks', () => {
  const chunks = fs.readdirSync(join(directory, 'swarmctl')).filter((name) => name.endsWith('.js'));
  const all = chunks.flatMap(sourcesOf).filter((path) => path !== '<stdin>');
  assert.ok(all.includes('swarmctl/base/cli-error.ts'));
  assert.deepEqual(
    all.filter((path, i) => all.indexOf(path) !== i),
    [],
  );
});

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
  test(`${command} loads at most 215 kB of code`, async () => {
    const home = newHome();
    await swarmctl(home, 'node ls');
    for (const path of cacheInodes(home).keys()) if (!/main-/.test(path)) fs.rmSync(path);
    await swarmctl(home, command).catch(({ stderr }) =>
      assert.equal(stderr, 'no such service: web\n'),
    );
    const chunks = loadedChunks(home);
    const sizes = chunks.map((name) => fs.statSync(join(directory, 'swarmctl', name)).size);
    assert.ok(sizes.reduce((a, b) => a + b) <= 215_000, `${chunks} have ${sizes} bytes`);
  });
}

test('the Compose loader is loaded only in a project', async () => {
  const home = newHome();
  const hasLoader = () =>
    loadedChunks(home)
      .flatMap(sourcesOf)
      .some((path) => /\/yaml\//.test(path));
  await swarmctl(home, 'stack ls');
  assert.ok(!hasLoader());
  fs.writeFileSync(join(home, 'compose.yaml'), 'name: shop\nservices: { web: { image: nginx } }');
  await assert.rejects(swarmctl(home, 'stack ps'), { stderr: /^stack shop is not deployed/ });
  assert.ok(hasLoader());
});

test('a .env file alone can name the project', async () => {
  const home = newHome();
  fs.writeFileSync(join(home, '.env'), 'COMPOSE_PROJECT_NAME=shop');
  await assert.rejects(swarmctl(home, 'stack ps'), { stderr: /^stack shop is not deployed/ });
});

test('templates work, and their errors are recognised', async () => {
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
  assert.deepEqual(await swarmctl(home, 'node ls'), first);
  for (const [path, size] of sizes) {
    assert.ok(fs.statSync(path).size > size - 10_000, `${path} is whole again`);
  }
});

test('a damaged code cache is replaced', async () => {
  const home = newHome();
  const first = await swarmctl(home, 'node ls');
  const written = cacheInodes(home);
  for (const path of written.keys()) {
    const data = fs.readFileSync(path);
    fs.writeFileSync(path, data.fill(0, data.length >> 2, data.length >> 1));
  }
  assert.deepEqual(await swarmctl(home, 'node ls'), first);
  for (const [path, inode] of written) assert.notEqual(fs.statSync(path).ino, inode);
});

test('a cache that V8 rejects is replaced', async () => {
  const home = newHome();
  const first = await swarmctl(home, 'node ls');
  const withFlag = () => swarmctl(home, 'node ls', ['--no-opt']);
  assert.deepEqual(await withFlag(), first);
  assert.equal(cacheInodes(home).size, 0);
  await withFlag();
  const written = cacheInodes(home);
  assert.deepEqual(await withFlag(), first);
  assert.deepEqual([written.size, cacheInodes(home)], [2, written]);
});

test('an upgrade invalidates the code cache, even if a chunk keeps its length', async (t) => {
  const [home, upgraded] = [newHome(), newHome()];
  await swarmctl(home, 'node ls');
  t.after(() => fs.rmSync(upgraded, { recursive: true }));
  const renameColumn: Plugin = {
    name: 'rename-column',
    setup: ({ onLoad }) =>
      onLoad({ filter: /commands\/node\.ts$/ }, ({ path, suffix }) => {
        const contents = fs.readFileSync(path, 'utf8').replace("'HOSTNAME'", "'NICKNAME'");
        return suffix ? undefined : { contents, loader: 'ts' };
      }),
  };
  const variant = { interpreter: '', target: 'node24', define: {}, nativeCode: renameColumn };
  await bundleCli(process.cwd(), upgraded, variant);
  const args = [join(upgraded, 'swarmctl.cjs'), '-H', engine.host, 'node', 'ls'];
  const { stdout } = await promisify(execFile)(process.execPath, args, { env: { HOME: home } });
  assert.match(stdout, /NICKNAME/);
});

test('writing the code cache removes the files that are over a month old', async () => {
  const home = newHome();
  const cache = join(home, '.cache/swarm');
  fs.mkdirSync(cache, { recursive: true, mode: 0o700 });
  const ages = { 'core.v20.1.0-x64': 40, 'recent.v20.1.0-x64': 20, 'other.json': 40 };
  for (const [name, days] of Object.entries(ages)) {
    const time = new Date(Date.now() - days * 86_400_000);
    fs.writeFileSync(join(cache, name), '');
    fs.utimesSync(join(cache, name), time, time);
  }
  await swarmctl(home, 'node ls');
  const kept = Object.keys(ages).filter((name) => fs.existsSync(join(cache, name)));
  assert.deepEqual(kept, ['recent.v20.1.0-x64', 'other.json']);
});

test('--debug prints the stack of an unexpected error, which maps to the sources', async (t) => {
  const broken = await FakeEngine.start();
  t.after(() => broken.stop());
  broken.serve({ ...routes, 'GET /nodes': { json: [{}, {}] }, 'GET /nodes/n': { json: {} } });
  const failure = (line: string) =>
    swarmctl(newHome(), `-H ${broken.host} ${line}`).then(
      () => assert.fail('it succeeded'),
      ({ stderr }) => stderr as string,
    );
  assert.match(await failure('node ls'), /^Cannot read .*probably a bug.*--debug.*\n$/);
  // `node promote` catches the error, to go on with the next name.
  for (const line of ['node ls', 'node promote n']) {
    const input = await failure(`--debug ${line}`);
    assert.match(input, /^DEBUG: TypeError: Cannot read.*\n +at /m);
    const args = ['--import', 'tsx', 'packaging/map-stack.ts', directory];
    const mapped = execFileSync(process.execPath, args, { input, encoding: 'utf8' });
    const [, file = '', number] = /\n +at (?:.*\()?(swarmctl\/\S+\.ts):(\d+):/.exec(mapped) ?? [];
    const property = /reading '(\w+)'/.exec(input)?.[1] ?? '?';
    assert.ok(
      fs.readFileSync(file, 'utf8').split('\n')[Number(number) - 1]?.includes(property),
      mapped,
    );
    assert.match(mapped, /at async runCommandLine \(swarmctl\/program\.ts:\d+:\d+\)/);
  }
  assert.doesNotMatch(await failure('--debug node inspect nobody'), /\n +at /);
});

test('a response that is not JSON names the request', async (t) => {
  const proxy = await FakeEngine.start();
  t.after(() => proxy.stop());
  proxy.serve({ 'GET /services': { body: '<html>' } });
  await assert.rejects(swarmctl(newHome(), `-H ${proxy.host} service ls`), {
    stderr: /^the response to GET \/services is not JSON/,
  });
});

test('no shebang lets Node.js read the --env-file of a command', async () => {
  // Node.js would fail on the missing file.
  const program = join(directory, 'swarmctl.cjs');
  for (const file of [program, 'swarmctl/main.ts']) {
    const flags = fs.readFileSync(file, 'utf8').split('\n', 1)[0]?.match(/--\S*/g) ?? [];
    const { stdout } = await swarmctl(newHome(), 'run --env-file none --help', flags);
    assert.match(stdout, /swarmctl run/);
  }
});

test('the path that earlier packages installed still works', () => {
  const options = { encoding: 'utf8', cwd: '/', env: { HOME: newHome() } } as const;
  const [current, earlier] = ['swarmctl.cjs', 'swarmctl.mjs'].map((name) =>
    execFileSync(process.execPath, [join(directory, name), '--help'], options),
  );
  assert.match(current ?? '', /service/);
  assert.equal(earlier, current);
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
