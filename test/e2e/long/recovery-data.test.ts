// @covers manager/data/backups

// A recovery brings back the right data, and says what it does not bring back.
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, type Lab, noLab as skip } from '../lab.ts';
import { RecoveryLab } from '../recovery-lab.ts';

const COMPOSE = `
x-writer: &writer
  image: busybox:musl
  command: [sh, -c, 'test -e /data/mark || echo empty >/data/mark; exec sleep 9999']
  stop_signal: KILL
services:
  db: {<<: *writer, volumes: ['db:/data'], secrets: [password]}
  agent: {<<: *writer, volumes: ['logs:/data'], deploy: {mode: global}}
  edge:
    <<: *writer
    volumes: ['edge:/data']
    deploy: {mode: global, placement: {constraints: [node.role==worker]}}
  cache: {<<: *writer, volumes: ['cache:/data']}
secrets:
  password: {file: ./db-password}
volumes:
  db: {x-backup: {target: offsite, keep: {last: 1}}}
  logs: {x-backup: {target: offsite, keep: {last: 1}}}
  edge: {x-backup: {target: offsite}}
  cache: {labels: {swarm.volume.policy: any}}
`;
let site: RecoveryLab;
let lab: Lab;
let manager: string;
let worker: string;

async function inTask(host: string, service: string, script: string): Promise<string> {
  const id = await lab.swarmctl(host, 'ps', '-q', '-f', `name=s_${service}.`);
  return lab.swarmctl(host, 'exec', id, 'sh', '-c', script);
}

const markOf = (host: string, service: string) =>
  converges(() => inTask(host, service, 'cat /data/mark'));

async function inDb(script: string): Promise<string> {
  return lab.swarmctl(manager, '--cluster', 'exec', 's_db.1', 'sh', '-c', script);
}

function deploy(password: string): Promise<string> {
  site.write('db-password', password);
  return lab.swarmctl(manager, 'stack', 'deploy', '-f', site.write('compose.yaml', COMPOSE), 's');
}

before(async () => {
  if (skip) return;
  site = await RecoveryLab.up({ workers: 1 });
  ({ lab } = site);
  [manager, worker] = [lab.manager, 'worker-1'];
  await Promise.all([lab.verb('load', 'busybox:musl'), site.addTarget()]);
});
after(() => site?.down());

test('per-node volumes and a changed state are backed up', { skip }, async (t) => {
  await deploy('old');
  await lab.swarmctl(manager, 'backup', 'run', '--cluster', 's_cache');
  await lab.swarmctl(manager, 'stack', 'down', '--volumes', '--yes', 's');
  await deploy('rotated');
  await inDb('cp /run/secrets/password /data/mark');
  for (const host of lab.hosts) await inTask(host, 'agent', `echo ${host} >/data/mark`);
  await inTask(worker, 'edge', 'echo edge >/data/mark');
  const output = await lab.swarmctl(manager, 'backup', 'run', 's_db', 's_logs', 's_edge');
  t.diagnostic(output);
  assert.match(output, /Backed up the cluster's changed state/);
  assert.doesNotMatch(await lab.swarmctl(manager, 'backup', 'run', 's_logs'), /state/);
  t.diagnostic(await lab.swarmctl(manager, 'backup', 'ls'));
});

test("a restore replaces one node's copy", { skip }, async () => {
  for (const host of lab.hosts) await inTask(host, 'agent', 'echo later >/data/mark');
  await lab.swarmctl(manager, 'backup', 'restore', 's_logs', '--node', worker, '--yes');
  assert.deepEqual(
    [await markOf(manager, 'agent'), await markOf(worker, 'agent')],
    ['later', worker],
  );
});

test('a recovery restores each copy, and fails for a loss that nobody accepted', {
  skip,
}, async (t) => {
  for (const host of lab.hosts) await lab.verb('poweroff', host);
  manager = await site.addHost('manager');
  const { stdout: plan } = await site.recover(manager, '--yes', '--detach');
  t.diagnostic(plan);
  assert.match(
    plan,
    /WITHOUT this data:\n {2}- s_cache \(s_cache\): its backups are of other data/,
  );
  worker = await site.addHost('worker');
  await site.join(worker, plan);
  const resume = (...flags: string[]) =>
    lab.trySwarmctl(manager, 'backup', 'recover', '--resume', ...flags);
  const { code, stdout, stderr } = await resume('--timeout', '2m');
  t.diagnostic(`${stdout}\n${stderr}`);
  assert.match(stderr, /WITHOUT the data of 1 volume:\n {2}- s_cache/);
  assert.deepEqual([code, (await resume('--accept-data-loss')).code], [1, 0]);
  assert.equal(await inDb('cat /run/secrets/password /data/mark'), 'rotatedrotated');
  assert.equal(await markOf(worker, 'edge'), 'edge');
  const marks = [await markOf(manager, 'agent'), await markOf(worker, 'agent')];
  assert.deepEqual(marks.sort(), [...lab.hosts].sort());
});

test('an image that no registry supplies ends the command', { skip }, async (t) => {
  const create = ['service', 'create', '-d', '--no-resolve-image', '--name', 'gone'];
  await lab.swarmctl(manager, ...create, '127.0.0.1:1/gone:1');
  const flags = ['--resume', '--timeout', '0'];
  const { code, stdout, stderr } = await lab.trySwarmctl(manager, 'backup', 'recover', ...flags);
  t.diagnostic(`${stdout}\n${stderr}`);
  assert.match(stderr, /service gone: its tasks are rejected.*127.0.0.1:1 has lost its image/);
  assert.equal(code, 1);
  await lab.swarmctl(manager, 'service', 'rm', 'gone');
});

test('a second loss before the first backup finds the same data', { skip }, async (t) => {
  await lab.swarmctl(manager, 'backup', 'run', '--cluster');
  const id = await lab.swarmctl(manager, 'info', '--format', '{{.Swarm.Cluster.ID}}');
  await lab.swarmctl(worker, 'leave');
  const { stdout } = await site.recover(
    worker,
    '--dry-run',
    '--keep-volumes',
    '--from-cluster',
    id,
  );
  t.diagnostic(stdout);
  assert.equal(stdout.match(/the volume was restored from this backup/g)?.length, 4);
});
