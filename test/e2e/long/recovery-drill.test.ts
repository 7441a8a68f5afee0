// @covers swarmd/image-copies
// @needs rclone

// The demo project survives the loss of every host.
import assert from 'node:assert/strict';
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { converges, inUrl, type Lab, lines, noLab as skip } from '../lab.ts';
import { RecoveryLab } from '../recovery-lab.ts';

const ROWS = '- before the state\n- after the state';
let site: RecoveryLab;
let lab: Lab;
let root: string;
let token: string;
let certificate: string;
let manager: string;
let output: string;

async function https(host: string, ...args: string[]): Promise<string> {
  const route = ['--connect-to', `::${inUrl(site.address(host))}:`, 'https://notes.localhost/'];
  const result = await lab.client('curl', '-sSf', '-m', '30', '--cacert', root, ...args, ...route);
  assert.equal(result.code, 0, result.stderr);
  return result.stdout;
}

const post = (host: string, text: string) => https(host, '-H', 'X-Token: demo-token', '-d', text);
const certificateOf = (host: string) => https(host, '-o', '/dev/null', '-w', '%{certs}');

async function storedBytes(): Promise<number> {
  const dir = join(site.s3.repositoryDir, 'cluster/data');
  const names = await readdir(dir, { recursive: true });
  const files = await Promise.all(names.map((name) => stat(join(dir, name))));
  return files.reduce((sum, file) => sum + (file.isFile() ? file.size : 0), 0);
}

before(async () => {
  if (skip) return;
  process.env['SWARMD_FLAGS'] = '--user-api-addr :2378';
  site = await RecoveryLab.up({ workers: 1 });
  ({ lab } = site);
});
after(() => site?.down());

test('the demo is backed up, and unchanged images take no space again', { skip }, async (t) => {
  const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
  const { files } = site;
  await Promise.all([lab.verb('load', 'postgres:15', 'busybox:musl'), site.addTarget()]);
  files.copyFrom('docs/demo');
  files.replace('compose.yaml', '\n  data:', '\n  data:\n    x-backup: {target: offsite}');
  await swarmctl('stack', 'deploy', '-f', files.file);
  files.replace('web/www/cgi-bin/index.cgi', 'version 1', 'version 2');
  await swarmctl('stack', 'deploy', '-f', files.file);
  await swarmctl('user', 'create', 'dana', '--role', 'viewer');
  token = await swarmctl('user', 'token', 'create', 'dana');
  root = site.write('root.pem', await swarmctl('cert', 'root'));
  certificate = await certificateOf(lab.manager);
  assert.match(certificate, /BEGIN CERTIFICATE/);
  await post(lab.manager, 'before the state');

  t.diagnostic(await swarmctl('backup', 'run', '--cluster'));
  const first = await storedBytes();
  await swarmctl('backup', 'run', '--cluster');
  const added = (await storedBytes()) - first;
  t.diagnostic(`${first} bytes, then ${added} more`);
  assert.ok(added < first / 2);
  await post(lab.manager, 'after the state');
  await swarmctl('backup', 'run', 'notes_data');
});

test('one command on a new machine serves the same rows over the same certificate', {
  skip,
}, async (t) => {
  for (const host of lab.hosts) await lab.verb('poweroff', host);
  manager = await site.addHost('manager');
  const { code, stdout, stderr } = await site.recover(manager, '--yes');
  t.diagnostic(stdout);
  assert.equal(code, 0, stderr);
  output = stdout;
  assert.equal(await https(manager), `Notes, version 2\n${ROWS}`);
  assert.equal(await certificateOf(manager), certificate);
  assert.match(await lab.swarmctl(manager, 'why'), /1\/1 nodes ready/);
});

test("a user's token still works", { skip }, async () => {
  const ca = site.write('ca.pem', await lab.swarmctl(manager, 'swarm', 'ca'));
  const url = `https://${inUrl(site.address(manager))}:2378/whoami`;
  const args = ['-sS', '--cacert', ca, '-H', `Authorization: Bearer ${token}`, url];
  assert.match((await lab.client('curl', ...args)).stdout, /dana/);
});

test('a new worker serves, and a rollback finds its image and secret', { skip }, async () => {
  const worker = await site.addHost('worker');
  await site.join(worker, output);
  await lab.swarmctl(manager, 'stack', 'rollback', 'notes');
  const running = ['-f', 'desired-state=running', '--format', '{{.Node}}', 'notes_web'];
  assert.ok(lines(await lab.swarmctl(manager, 'service', 'ps', ...running)).includes(worker));
  assert.equal(await converges(() => certificateOf(worker)), certificate);
  assert.equal(await post(worker, 'recovered'), `Notes, version 1\n${ROWS}\n- recovered`);
});
