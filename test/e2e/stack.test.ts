import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../support/project-directory.ts';
import { image, Lab, lines, noLab } from './lab.ts';

/** The life of a stack on one host. `long/stack-*.test.ts` add load, faults and Docker's CLI. */
const skip = noLab;
const project = new ProjectDirectory();
const SERVE =
  'cat /version /run/secrets/word >/www/index.html && echo serving && exec httpd -f -h /www';
let lab: Lab;

const stack = (...args: string[]) => lab.swarmctl(lab.manager, 'stack', ...args);
const deploy = (...flags: string[]) => stack('deploy', '-f', project.file, 'app', ...flags);
const page = () => lab.http(lab.manager, 8000);

function compose(script: string): void {
  const web = {
    build: 'web',
    command: ['sh', '-c', script],
    init: true,
    ports: ['8000:80'],
    secrets: ['word'],
    deploy: { update_config: { order: 'start-first', monitor: '100ms' } },
  };
  project.compose({ services: { web }, secrets: { word: { file: 'word.txt' } } });
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 0 });
  project.write('web/Dockerfile', `FROM ${image('busybox')}\nCOPY version /\n`);
  project.write('web/version', 'one ');
  project.write('word.txt', 'apple');
  compose(SERVE);
});
after(async () => {
  project.remove();
  await lab?.down();
});

test('a dry run builds and creates nothing', { skip }, async () => {
  const plan = await deploy('--dry-run');
  assert.match(plan, /Would build web.*\+ create service app_web/s);
  assert.equal(await stack('ls', '-q'), '');
  assert.equal(await lab.swarmctl(lab.manager, 'images', '-q'), '');
});

test('deploy builds and waits; unchanged files change nothing', { skip }, async () => {
  assert.match(await deploy(), /^Built web in .*is healthy at revision 1/s);
  assert.equal(await page(), 'one apple');
  project.write('web/version', 'one ');
  assert.equal(await deploy(), 'Stack app has no changes.\nStack app is healthy at revision 1.');
  assert.match(await stack('services', 'app'), /app_web +replicated +1\/1 +app-web:\w{12} /);
  assert.equal(lines(await stack('ps', '-q', 'app')).length, 1);
  assert.match(await stack('logs', 'app', 'web'), /app_web\.1\..*\| serving/);
});

test('new code and a new secret roll out, and the plan hides the secret', { skip }, async () => {
  project.write('web/version', 'two ');
  project.write('word.txt', 'banana');
  const output = await deploy();
  assert.match(
    output,
    /update service app_web \(restarts tasks\)\n +image: app-web:\w+ → app-web:\w+\n/,
  );
  assert.doesNotMatch(output, new RegExp(`banana|${btoa('banana')}`));
  assert.equal(await page(), 'two banana');
});

test('a broken version exits with 1 and its logs, while the old one serves', { skip }, async () => {
  compose('echo no such table; exit 3');
  const args = ['stack', 'deploy', '-f', project.file, 'app'];
  const { code, stderr } = await lab.trySwarmctl(lab.manager, ...args);
  assert.equal(code, 1);
  assert.match(
    stderr,
    /Service web failed.*\| no such table.*previous version of web still serves/s,
  );
  assert.equal(await page(), 'two banana');
});

test('rollback restores the image and the secret of a revision', { skip }, async () => {
  await stack('rollback', 'app', '1');
  assert.equal(await page(), 'one apple');
  const history = await stack('history', 'app', '--format', '{{.Revision}} {{.State}}');
  assert.deepEqual(lines(history), ['1 deployed', '2 deployed', '3 failed', '4 deployed']);
});

test('rm returns when everything is gone', { skip }, async () => {
  await stack('rm', 'app');
  for (const kind of ['service', 'secret', 'network']) {
    const filter = 'label=com.docker.stack.namespace=app';
    assert.equal(await lab.swarmctl(lab.manager, kind, 'ls', '-q', '-f', filter), '', kind);
  }
});

test('sidecars, hooks, exec, stop, run and down --volumes', { skip }, async () => {
  const base = { image: image('busybox'), init: true };
  const db = {
    ...base,
    command: 'httpd -f -h /data',
    volumes: ['data:/data'],
    post_start: [{ command: ['sh', '-c', 'echo row >/data/index.html'] }],
    deploy: { update_config: { monitor: '100ms' } },
  };
  const side = { ...base, command: 'sleep 1d', network_mode: 'service:db' };
  project.compose({ name: 'pod', services: { db, side }, volumes: { data: null } });
  const inProject = (line: string) => stack('-f', project.file, ...line.split(' '));
  await inProject('deploy');
  assert.equal(await inProject('exec side wget -qO- 127.0.0.1'), 'row');
  assert.equal(await inProject('run db cat /data/index.html'), 'row');
  await inProject('stop');
  assert.equal(await lab.swarmctl(lab.manager, 'ps', '-q'), '');
  await assert.rejects(lab.swarmctl(lab.manager, 'volume', 'rm', 'pod_data'), /by service pod_db/);
  await inProject('down --volumes');
  assert.equal(await lab.swarmctl(lab.manager, 'volume', 'ls', '-q'), '');
});
