import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import * as fs from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { promisify } from 'node:util';
import { bundleCli } from '../../packaging/bundle-cli.ts';
import { FakeEngine } from '../swarmctl/fake-engine.ts';
import { routes } from '../swarmctl/swarm-fixture.ts';

const directory = fs.mkdtempSync(join(tmpdir(), 'command-line-'));
let sources: string[];
let engine: FakeEngine;

before(async () => {
  sources = await bundleCli(process.cwd(), directory);
  engine = await FakeEngine.start();
  engine.serve(routes);
});
after(async () => {
  await engine.stop();
  fs.rmSync(directory, { recursive: true });
});

const newHome = () => fs.mkdtempSync(join(directory, 'home-'));

function swarmctl(HOME: string, command: string, nodeFlags: readonly string[] = []) {
  const args = [...nodeFlags, join(directory, 'swarmctl.cjs'), ...command.split(' ')];
  return promisify(execFile)(process.execPath, args, { env: { HOME, SWARM_HOST: engine.host } });
}

/** By path. A cache file that is rewritten gets a new inode. */
function cacheInodes(home: string): Map<string, number> {
  const cache = join(home, '.cache/swarm');
  const paths = fs.readdirSync(cache).map((name) => join(cache, name));
  return new Map(paths.map((path) => [path, fs.statSync(path).ino]));
}

test('swarmctl does not contain gRPC', () => {
  assert.deepEqual(
    sources.filter((path) => /@grpc|protobufjs/.test(path)),
    [],
  );
});

test('a short command loads none of the expensive modules of Node.js', async () => {
  const [home, probe] = [newHome(), join(directory, 'probe.cjs')];
  fs.writeFileSync(probe, `process.on('exit', () => console.error(process.moduleLoadList.join()))`);
  const { stderr } = await swarmctl(home, 'node ls', ['--require', probe]);
  assert.match(stderr, /NativeModule http\b/);
  assert.doesNotMatch(stderr, /NativeModule (tls|crypto|child_process|zlib)\b/);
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
    assert.ok(fs.statSync(path).size > size - 10_000, `${path} has every function again`);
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
