// @covers manager/data/operations
// @needs rclone

// A recovery beside its living original: with autolock, wrong input, killed daemons and missing nodes.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { type CommandResult, converges, type Lab, lines, noLab as skip } from '../lab.ts';
import { RecoveryLab } from '../recovery-lab.ts';

const WRITER = 'test -e /data/mark || echo empty >/data/mark; exec sleep 9999';
let site: RecoveryLab;
let lab: Lab;
let copy: string;
let worker: string;
let output: string;

const original = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const swarmctl = (...args: string[]) => lab.swarmctl(copy, ...args);
const stateOf = (host: string) =>
  lab.swarmctl(host, 'info', '--format', '{{.Swarm.LocalNodeState}}');
const resume = (...flags: string[]) =>
  lab.trySwarmctl(copy, 'backup', 'recover', '--resume', ...flags);

function assertFails({ code, stderr }: CommandResult, message: RegExp): void {
  assert.match(stderr, message);
  assert.equal(code, 1);
}

async function inTask(host: string, service: string, script: string): Promise<string> {
  const id = await lab.swarmctl(host, 'ps', '-q', '-f', `name=${service}.1`);
  return lab.swarmctl(host, 'exec', id, 'sh', '-c', script);
}

async function createWriter(name: string, image: string, ...flags: string[]): Promise<void> {
  const options = ['--name', name, '--stop-signal', 'KILL', '--mount', `src=${name},dst=/data`];
  await original('service', 'create', ...options, ...flags, image, 'sh', '-c', WRITER);
}

async function runUploadedImage(): Promise<void> {
  const curl = 'curl -sSf --unix-socket /run/swarm/swarmd.sock -H Content-Type:application/x-tar';
  const upload = `swarmctl save busybox:musl | ${curl} --data-binary @- localhost/stacks/shop/uploads`;
  const { Repository, Digest } = JSON.parse(await lab.exec(lab.manager, 'sh', '-c', upload));
  const options = ['--name', 'shop_app', '--mode', 'global', '--stop-signal', 'KILL'];
  await original('service', 'create', ...options, `${Repository}@${Digest}`, 'sleep', '9999');
}

async function crash(): Promise<void> {
  await lab.verb('kill', copy);
  await lab.verb('restart', copy);
}

before(async () => {
  if (skip) return;
  site = await RecoveryLab.up({ workers: 1, initFlags: ['--autolock'] });
  ({ lab } = site);
  await Promise.all([lab.verb('load', 'busybox:musl'), site.addTarget()]);
  copy = await site.addHost('manager');
});
after(() => site?.down());

test('wrong input is named, and changes nothing', { skip }, async () => {
  const wrong = ['--password-file', site.write('wrong', 'wrong')];
  const elsewhere = site.recoverArgs(copy, `${site.s3.address}/none`);
  assertFails(await site.recover(copy, '--yes', ...wrong), /password/);
  assertFails(await lab.trySwarmctl(copy, ...elsewhere, '--yes'), /no .*repository/);
  assertFails(await site.recover(copy, '--yes'), /no backup of a cluster's state/);
  assertFails(await site.recover(lab.manager, '--yes'), /already part of a swarm/);
  assert.equal(await stateOf(copy), 'inactive');
});

test('the plan names labels, constraints and the volume without a backup', { skip }, async (t) => {
  await original('node', 'update', '--label-add', 'disk=ssd', 'worker-1');
  await createWriter('db', 'busybox:musl', '--constraint', 'node.labels.disk==ssd');
  // An image that only the worker has.
  await lab.swarmctl('worker-1', 'commit', await lab.swarmctl('worker-1', 'ps', '-q'), 'made:1');
  await createWriter(
    'cache',
    'made:1',
    '--no-resolve-image',
    '--constraint',
    'node.hostname==worker-1',
  );
  await runUploadedImage();
  await inTask('worker-1', 'db', 'echo kept >/data/mark');
  await original('backup', 'run', 'db', '--cluster');
  const declined = await lab.tryExecWith('n\n', copy, 'swarmctl', ...site.recoverArgs(copy));
  t.diagnostic(declined.stdout);
  assertFails(declined, /Nothing was changed/);
  assert.match(
    declined.stdout,
    /3 images.*worker-1 \(worker\) disk=ssd.*lost-worker-1\/cache.*--label-add disk=ssd/s,
  );
  assert.doesNotMatch(declined.stdout, /SWMKEY/);
  assert.equal(await stateOf(copy), 'inactive');
});

test('a leftover volume of the same name is refused', { skip }, async () => {
  await swarmctl('volume', 'create', 'db');
  assertFails(await site.recover(copy, '--yes'), /already has volumes of that cluster: db/);
  await swarmctl('volume', 'rm', 'db');
});

test('after a crash while images load, the command can be repeated', { skip }, async () => {
  const first = lab.talk(copy, 'swarmctl', ...site.recoverArgs(copy), '--yes', '--detach');
  await first.says(/Loading images/);
  site.s3.signal('SIGSTOP');
  await crash().finally(() => site.s3.signal('SIGCONT'));
  assert.equal(await stateOf(copy), 'inactive');
  const flags = ['--yes', '--detach', '--rehearsal', '--availability', 'pause', '--nodes', '2'];
  output = await swarmctl(...site.recoverArgs(copy), ...flags);
});

test('services wait, and say for what', { skip }, async (t) => {
  await converges(async () =>
    assertFails(await resume('--timeout', '1ms'), /volume db: 1 of 2 nodes/),
  );
  await swarmctl('node', 'update', '--availability', 'active', copy);
  await swarmctl(.../"swarmctl (service update .*)"/.exec(output)![1]!.split(' '));
  await swarmctl(
    'service',
    'update',
    '-d',
    '--no-resolve-image',
    '--constraint-add',
    'node.role==manager',
    'cache',
  );
  worker = await site.addHost('worker');
  await site.join(worker, output);
  await converges(async () =>
    assert.match((await lab.trySwarmctl(copy, 'why', 'db')).stdout, /disk/),
  );
  t.diagnostic((await lab.trySwarmctl(copy, 'why')).stdout);
  t.diagnostic(await swarmctl('volume', 'ls', '--cluster'));
  assert.equal(await swarmctl('ps', '-aq', '-f', 'name=db.1', '-f', 'name=cache.1'), '');
});

test('a restore onto a new worker survives a crash of the manager', { skip }, async (t) => {
  site.s3.signal('SIGSTOP');
  try {
    await swarmctl('node', 'update', '--label-add', 'disk=ssd', worker);
    await converges(async () => assert.match(await swarmctl('backup', 'runs'), new RegExp(worker)));
    await crash();
  } finally {
    site.s3.signal('SIGCONT');
  }
  assert.equal(await stateOf(copy), 'locked');
  await lab.tryExecWith(`${/SWMKEY\S+/.exec(output)}\n`, copy, 'swarmctl', 'swarm', 'unlock');
  const result = await resume();
  t.diagnostic(`${result.stdout}\n${result.stderr}`);
  assertFails(result, /swarmctl volume release lost-worker-1\/cache/);
  assert.equal(await inTask(worker, 'db', 'cat /data/mark; echo copy >/data/mark'), 'kept');
});

test('the recovery completes once the lost volume is released', { skip }, async () => {
  await swarmctl('volume', 'release', 'lost-worker-1/cache');
  await swarmctl('backup', 'recover', '--resume');
  assert.equal(await inTask(copy, 'cache', 'cat /data/mark'), 'empty');
  assert.doesNotMatch(await swarmctl('volume', 'ls', '--cluster'), /lost-/);
});

test("the copy's backups neither expire nor outrank those of the original", { skip }, async () => {
  await swarmctl('volume', 'update', 'db', '--backup', 'offsite', '--backup-keep', 'last=1');
  await swarmctl('backup', 'run', 'db', '--cluster');
  await inTask('worker-1', 'db', 'echo later >/data/mark');
  await original('backup', 'restore', 'db', '--yes');
  assert.equal(await converges(() => inTask('worker-1', 'db', 'cat /data/mark')), 'kept');
  assert.deepEqual(lines(await original('node', 'ls', '--format', '{{.Status}}')), [
    'Ready',
    'Ready',
  ]);
  for (const host of lab.hosts)
    assert.equal(await lab.exec(copy, 'ip', 'neigh', 'show', site.address(host)), '');
});

test('the copy is recovered in turn, from a directory, with a volume on its disk', {
  skip,
}, async (t) => {
  const clusterId = await swarmctl('info', '--format', '{{.Swarm.Cluster.ID}}');
  await inTask(copy, 'cache', 'echo local >/data/mark');
  await swarmctl('leave', '--force');
  const ambiguous = await site.recover(copy, '--yes');
  t.diagnostic(ambiguous.stderr);
  assertFails(ambiguous, /2 clusters.*--from-cluster.*recovered from/s);
  const flags = [
    '--from-cluster',
    clusterId,
    '--keep-volumes',
    '--advertise-addr',
    site.address(copy),
  ];
  const password = site.access.slice(-2);
  t.diagnostic(
    await swarmctl('backup', 'recover', site.s3.repositoryDir, '-dy', ...password, ...flags),
  );
  await swarmctl('node', 'update', '--label-add', 'disk=ssd', copy);
  await swarmctl('backup', 'recover', '--resume');
  assert.equal(await inTask(copy, 'db', 'cat /data/mark'), 'copy');
  assert.equal(await inTask(copy, 'cache', 'cat /data/mark'), 'local');
});
