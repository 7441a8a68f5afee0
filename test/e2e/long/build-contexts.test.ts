// @covers worker/engine/build swarmctl/images swarmctl/stack/builds

import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import {
  chmodSync,
  mkdirSync,
  readdirSync,
  renameSync,
  rmSync,
  symlinkSync,
  utimesSync,
  writeFileSync,
} from 'node:fs';
import { after, before, test } from 'node:test';
import { digestOf } from '../../../common/docker/build/context-manifest.ts';
import { CountingProxy } from '../../support/counting-proxy.ts';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { converges, image, Lab, noLab as skip } from '../lab.ts';

const MB = 1_000_000;
const HOST = 'manager';
const [large, small] = [new ProjectDirectory(), new ProjectDirectory()];
let lab: Lab;
let proxy: CountingProxy;

const cli = (...args: string[]) => lab.swarmctl(HOST, '-H', proxy.host, ...args);
const build = (tag = 'app') => cli('build', '-t', tag, '--build-arg', 'WORD=given', small.path);
const inImage = (script: string, tag = 'app') =>
  lab.swarmctl(HOST, 'run', '--rm', '--network=none', tag, 'sh', '-c', script);

async function bytesOf(action: () => Promise<unknown>): Promise<number> {
  proxy.bytes = 0;
  await action();
  return proxy.bytes;
}

function addFiles(directory: string, count: number, size: number): void {
  mkdirSync(directory, { recursive: true });
  for (let index = 0; index < count; index++)
    writeFileSync(`${directory}/${index}`, randomBytes(size));
}

/** Runs `action` once, when `bytes` more have passed the proxy. */
function afterBytes(bytes: number, action: () => void): void {
  proxy.bytes = 0;
  proxy.onData = () => {
    if (proxy.bytes < bytes) return;
    proxy.onData = () => {};
    action();
  };
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  proxy = await CountingProxy.to(lab.socket(HOST));
  const steps = [
    'ARG WORD=default',
    'ENV KEPT=yes',
    'WORKDIR /app',
    'COPY assets assets',
    'COPY version .',
    'RUN echo $WORD $KEPT >built',
  ];
  small.write('Dockerfile', [`FROM ${image('busybox')}`, ...steps].join('\n'));
  small.write('version', 'one');
});
after(async () => {
  proxy?.close();
  await lab?.down();
  large.remove();
  small.remove();
});

test('an interrupted upload continues', { skip }, async () => {
  addFiles(`${small.path}/assets`, 20, MB);
  afterBytes(15 * MB, () => proxy.disconnect());
  await assert.rejects(build());
  assert.ok((await bytesOf(build)) < 10 * MB);
  assert.equal(await inImage('ls assets | wc -l; cat built'), '20\ngiven yes');
});

test('a large COPY is skipped until one of its files changes', { skip }, async () => {
  small.write('version', 'two');
  assert.match(await build(), /Using cache for lines 1 to 5/);
  assert.equal(await inImage('cat built version'), 'given yes\ntwo');
  rmSync(`${small.path}/assets/0`);
  await Promise.all([build(), build('twin')]);
  for (const tag of ['app', 'twin']) assert.equal(await inImage('ls assets | wc -l', tag), '19');
});

test("buildah's cache notices names, modes, symlinks and arguments", { skip }, async (t) => {
  const tiny = new ProjectDirectory();
  t.after(() => tiny.remove());
  const at = (name: string) => `${tiny.path}/src/${name}`;
  const shows = async (expected: RegExp, ...flags: string[]) => {
    const cluster = lab.socket(HOST).replace('swarmd.sock', 'cluster.sock');
    await lab.swarmctl(HOST, '-H', cluster, 'build', '-t', 'tiny', ...flags, tiny.path);
    assert.match(await inImage('ls -l /src; echo V=$V', 'tiny'), expected);
  };
  tiny.write('Dockerfile', `FROM ${image('busybox')}\nCOPY src /src\nARG V=1\nENV V=$V`);
  tiny.write('src/a', '');
  symlinkSync('a', at('link'));
  await shows(/V=1/);
  await shows(/V=2/, '--build-arg', 'V=2');
  renameSync(at('a'), at('b'));
  await shows(/ b$/m);
  chmodSync(at('b'), 0o700);
  await shows(/^-rwx------/m);
  rmSync(at('link'));
  symlinkSync('b', at('link'));
  await shows(/link -> b/);
});

test('a file that changes during the upload is read again', { skip }, async () => {
  addFiles(`${small.path}/assets`, 20, MB);
  small.write('version', 'old');
  afterBytes(MB, () => small.write('version', 'new'));
  await build();
  assert.equal(await inImage('cat version'), 'new');
});

test('after a power cut, only the damaged blobs are sent again', { skip }, async () => {
  await lab.verb('poweroff', HOST);
  writeFileSync(lab.stateFile(HOST, `build/contexts/blobs/${digestOf('new')}`), 'bad');
  await lab.verb('restart', HOST);
  assert.ok((await bytesOf(build)) < MB);
  assert.equal(await inImage('cat version'), 'new');
});

test('the cache is counted and pruned with the build cache', { skip }, async () => {
  const usage = () => cli('system', 'df', '--format', '{{.Type}} {{.Size}}');
  assert.match(await usage(), /Build Cache 1\d\d(\.\d)?MB/);
  await cli('builder', 'prune', '--force');
  assert.doesNotMatch(await usage(), /Build Cache/);
  assert.ok((await bytesOf(build)) > 20 * MB);
  assert.equal(await inImage('cat version'), 'new');
});

test('a one-line change among 50,000 files of 200 MB sends less than 1 MB', { skip }, async (t) => {
  addFiles(`${large.path}/app/data`, 50_000, 4_000);
  addFiles(`${large.path}/bound`, 100, 15_000);
  large.write('app/Dockerfile', `FROM ${image('nginx')}\nCOPY index.html data/49999 /www/`);
  const deploy = {
    placement: { constraints: ['node.role==worker'] },
    update_config: { monitor: '100ms' },
  };
  large.compose({
    services: { web: { build: 'app', ports: ['8000:80'], volumes: ['./bound:/bound:ro'], deploy } },
  });
  const release = async (text: string) => {
    large.write('app/index.html', text);
    utimesSync(`${large.path}/app/index.html`, 1, 1);
    large.write('bound/note', text);
    const bytes = await bytesOf(() => cli('stack', 'deploy', '-c', large.file, 'shop'));
    await converges(async () => assert.equal(await lab.http(HOST, 8000), text));
    return bytes;
  };
  await lab.leader(HOST);
  assert.ok((await release('one')) > 200 * MB);
  // As in a fresh checkout.
  for (const name of readdirSync(`${large.path}/app/data`))
    utimesSync(`${large.path}/app/data/${name}`, 2, 2);
  const bytes = await release('two');
  t.diagnostic(`${bytes} bytes in both directions`);
  assert.ok(bytes < MB);
  const container = await lab.swarmctl('worker-1', 'ps', '-q');
  const script = 'cat /bound/[0-9]* | wc -c; cat /bound/note';
  assert.equal(
    await lab.swarmctl('worker-1', 'exec', container, 'sh', '-c', script),
    '1500000\ntwo',
  );
});
