// @covers swarmctl/cluster/migrate manager/workloads/secrets

import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { after, before, test } from 'node:test';
import { ProjectDirectory } from '../../support/project-directory.ts';
import { DOCKER_SWARM, DockerSource } from '../docker-source.ts';
import { converges, image, type Lab, lines, noLab } from '../lab.ts';
import { interrupt } from '../migration/interrupt.ts';

/** The kinds of data, secrets and images that an import from Docker meets, and its failures. */
const skip = noLab;
const BUSYBOX = image('busybox');
const SLEEP = ['sleep', '9999'];
const ON_WORKER = ['--constraint', 'node.hostname==old-worker'];
const CUTOVER = ['--yes', '--stop-source'];
const BINARY = Buffer.from(Array.from({ length: 512 }, (_, i) => i % 256));
const FILL =
  'cd /data; echo kept >file; ln file hard; ln -s /nowhere soft; mkfifo pipe; chown 12:34 . file; chmod 2750 . file';
const LIST = 'cd /data; stat -c "%N %u:%g %a %F" . *; stat -c %h file; head file';
const project = new ProjectDirectory();
let lab: Lab;
let old: DockerSource;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const exec = (task: string, ...command: string[]) =>
  swarmctl('--cluster', 'exec', task, ...command);
const create = (name: string, ...args: string[]) =>
  old.docker(
    'service',
    'create',
    '-d',
    '--name',
    name,
    '--stop-signal',
    'KILL',
    '--no-resolve-image',
    ...args,
  );

before(async () => {
  if (skip) return;
  old = await DockerSource.up(DOCKER_SWARM, 2);
  lab = old.lab;
  // An image that only the worker has, with a volume and without `cat`.
  await old.onWorker('run', '--name', 'base', '--network', 'none', BUSYBOX, 'rm', '/bin/cat');
  await old.onWorker('commit', '-c', 'VOLUME /data', 'base', image('local:1'));
  writeFileSync(`${project.path}/key`, BINARY);
  for (const name of ['key', 'spare'])
    await old.docker('secret', 'create', name, `${project.path}/key`);
});
after(async () => {
  project.remove();
  await old?.down();
});

test('lone services, a finished job and an unused secret, onto another node', {
  skip,
}, async () => {
  await create('lone', ...ON_WORKER, '--secret', 'key', image('local:1'), ...SLEEP);
  const socket = 'type=bind,src=/run/docker.sock,dst=/var/run/docker.sock';
  await create(
    'agent',
    '--mode',
    'global',
    '--network',
    'host',
    '--mount',
    'src=state,dst=/data',
    '--mount',
    socket,
    BUSYBOX,
    ...SLEEP,
  );
  await create('job', '--mode', 'replicated-job', BUSYBOX, 'true');
  await old.runs('lone', 'agent');
  await converges(async () =>
    assert.match(await old.docker('service', 'ps', 'job'), /Complete \w/),
  );
  for (const name of ['lone', 'agent']) await old.exec(name, 'sh', '-c', FILL);
  const files = await old.exec('lone', 'sh', '-c', LIST);

  const output = await old.migrate(0, ...CUTOVER, '--node', 'old-worker=worker-2');
  assert.deepEqual(lines(await swarmctl('service', 'ls', '--format', '{{.Name}}')), [
    'agent',
    'lone',
  ]);
  assert.match(output, /WARNING: lone did not shut down by itself/);
  const agent = await lab.swarmctl('worker-2', 'ps', '-qf', 'name=agent');
  await exec(agent, 'test', '-S', '/var/run/docker.sock');
  await swarmctl('service', 'update', '--secret-add', 'spare', 'lone');
  for (const task of [agent, 'lone.1']) assert.equal(await exec(task, 'sh', '-c', LIST), files);
  for (const name of ['key', 'spare'])
    assert.deepEqual(
      Buffer.from(await exec('lone.1', 'base64', `/run/secrets/${name}`), 'base64'),
      BINARY,
    );
  assert.doesNotMatch(await old.docker('service', 'ls'), /helper/);

  await exec('lone.1', 'touch', '/data/.newer');
  const [, back] = /^The way back.*\n(.*)/m.exec(output) ?? assert.fail(output);
  const command = ['client', ...old.onLaptop('sh', '-c', `${back} --yes`)];
  assert.ok(await interrupt(lab, command, (step) => step.startsWith('Copying ')));
  assert.equal(await swarmctl('--cluster', 'ps', '-q'), '');
  await old.migrate(0, ...CUTOVER);
  assert.equal(lines(await swarmctl('--cluster', 'ps', '-qf', 'name=agent')).length, 3);
  await old.shell(`${back} --yes`);
  await old.runs('lone', 'agent');
  for (const name of ['lone', 'agent']) assert.equal(await old.exec(name, 'sh', '-c', LIST), files);
  await old.exec('lone', 'test', '-e', '/data/.newer');

  await old.migrate(0, ...CUTOVER, '--service', 'lone');
  await old.docker('service', 'scale', '-d', 'lone=1');
  await old.runs('lone');
  assert.match(await old.migrate(1, ...CUTOVER, '--service', 'lone'), /also runs at the source/);
  assert.match(
    await old.migrate(1, '--yes', '--back', '--service', 'lone'),
    /both sides have written/,
  );
});

test('an image volume survives a failed cutover, a killed one and a later deploy', {
  skip,
}, async () => {
  // It stops only when the test lets it, which holds the import between the stop and the copy.
  const script = 'trap "touch /tmp/stopping" TERM; until [ -e /tmp/go ]; do sleep 0.2; done';
  const deploy = { endpoint_mode: 'dnsrr', placement: { constraints: ['node.role==worker'] } };
  const app = {
    image: image('local:1'),
    command: ['sh', '-c', script],
    stop_grace_period: '5m',
    volumes: ['extra:/extra'],
    deploy,
  };
  project.compose({ version: '3.9', services: { app }, volumes: { extra: {} } });
  await old.docker('stack', 'deploy', '--resolve-image', 'never', '-c', project.file, 'notes');
  await old.runs('notes_app');
  await old.exec('notes_app', 'sh', '-c', FILL);
  const files = await old.exec('notes_app', 'sh', '-c', LIST);
  const flags = [...CUTOVER, '--stack', 'notes'];
  const duringStop = async (action: () => Promise<unknown>) => {
    await converges(() => old.exec('notes_app', 'test', '-e', '/tmp/stopping'));
    await action();
    // The exec may end with its container.
    await old.exec('notes_app', 'touch', '/tmp/go').catch(() => {});
  };

  const takeName = () => lab.swarmctl('worker-2', 'volume', 'create', 'notes_extra');
  const [failure] = await Promise.all([old.migrate(1, ...flags), duringStop(takeName)]);
  assert.match(failure, /Restarted notes_app at the source/);
  await lab.swarmctl('worker-2', 'volume', 'rm', 'notes_extra');
  assert.doesNotMatch(await swarmctl('--cluster', 'volume', 'ls', '-q'), /notes/);
  await old.runs('notes_app');
  assert.equal(await old.exec('notes_app', 'sh', '-c', LIST), files);

  const killed = lab.client(
    'sh',
    '-c',
    'echo $$ >"$0"; exec "$@"',
    `${project.path}/pid`,
    ...old.migrateCommand(...flags),
  );
  await duringStop(async () => process.kill(Number(project.read('pid')), 'SIGKILL'));
  assert.match((await killed).stdout, /swarmctl cluster migrate .*--back/);
  await old.migrate(0, ...flags);
  assert.equal(await exec('notes_app.1', 'sh', '-c', LIST), files);
  assert.equal(await old.onWorker('ps', '-aqf', 'label=swarmctl.import.helper=temporary'), '');

  await swarmctl(
    '--cluster',
    'exec',
    '-d',
    'notes_app.1',
    'sh',
    '-c',
    'until mv /tmp/stopping /tmp/go; do sleep 0.2; done',
  );
  await swarmctl('stack', 'deploy', '-f', project.file, 'notes');
  assert.equal(await exec('notes_app.1', 'sh', '-c', LIST), files);
});

test('a service never starts on a kept host path that is empty', { skip }, async () => {
  const fill = 'mkdir -p /srv/files && echo kept >/srv/files/file';
  await lab.exec('old-worker', 'sh', '-c', fill);
  await create(
    'files',
    '--constraint',
    'node.role==worker',
    '--mount',
    'type=bind,src=/srv/files,dst=/data',
    BUSYBOX,
    ...SLEEP,
  );
  await old.runs('files');
  const flags = [...CUTOVER, '--service', 'files'];
  const provided = [...flags, '--use-existing', '/srv/files'];
  assert.match(await old.migrate(0, ...flags, '--dry-run'), /copy .*old-worker:\/srv\/files/);
  assert.match(await old.migrate(1, ...provided), /BLOCKED: .*First stop the writer/);
  assert.match(await old.migrate(0, ...provided, '--no-start'), /service files: not started/);
  await lab.exec('worker-2', 'mkdir', '/srv/files');
  assert.match(await old.migrate(1, ...provided), /worker-2:\/srv\/files has no files/);
  await lab.exec('worker-2', 'sh', '-c', fill);
  await old.migrate(0, ...provided);
  assert.equal(await exec('files.1', 'cat', '/data/file'), 'kept');
  assert.doesNotMatch(await swarmctl('--cluster', 'images'), /helper/);
});

test('replicas keep their own volumes, and an unused volume is copied once', { skip }, async () => {
  const stamp = '[ -e /slot/id ] || hostname | tee /slot/id >/node/id; exec sleep 9999';
  const mounts = [
    '--mount',
    'src=slot-{{.Task.Slot}},dst=/slot',
    '--mount',
    'src=per-node,dst=/node',
  ];
  await create(
    'pair',
    '--replicas',
    '2',
    '--replicas-max-per-node',
    '1',
    ...mounts,
    BUSYBOX,
    'sh',
    '-c',
    stamp,
  );
  await old.runs('pair');
  const idOf = async (slot: number) => {
    const task = await old.docker('service', 'ps', '-qf', `name=pair.${slot}`, 'pair');
    return (
      await old.docker('inspect', '-f', '{{.Status.ContainerStatus.ContainerID}}', task)
    ).slice(0, 12);
  };
  const ids = [await idOf(1), await idOf(2)];
  const inArchive = ['run', '--rm', '--network', 'none', '-v', 'archive:/data', BUSYBOX];
  await old.onWorker(...inArchive, 'touch', '/data/old');
  const flags = [...CUTOVER, '--service', 'pair', '--volume', 'old-worker/archive'];
  await old.migrate(0, ...flags);
  for (const [index, id] of ids.entries())
    assert.deepEqual(lines(await exec(`pair.${index + 1}`, 'cat', '/slot/id', '/node/id')), [
      id,
      id,
    ]);
  await lab.swarmctl('worker-2', ...inArchive, 'touch', '/data/new');
  await old.migrate(0, ...flags);
  assert.equal(await lab.swarmctl('worker-2', ...inArchive, 'ls', '/data'), 'new\nold');
});

test('a taken port, a wrong node and a crashing service fail the import', { skip }, async () => {
  await create('port', '--replicas', '0', '-p', '8080:80', BUSYBOX);
  await swarmctl(
    'service',
    'create',
    '-d',
    '--name',
    'holder',
    '--replicas',
    '0',
    '-p',
    '8080:80',
    BUSYBOX,
  );
  const sockets = [
    '--from',
    lab.socket('old-manager'),
    '--source-node',
    `old-worker=${lab.socket('old-worker')}`,
  ];
  assert.match(
    await old.migrate(1, ...sockets, '--service', 'port', '--dry-run'),
    /BLOCKED: .*8080/,
  );
  assert.match(
    await old.migrate(1, '--source-node', 'old-worker=old-manager'),
    /is another machine, old-manager/,
  );
  assert.match(await old.migrate(1, '--from', 'ssh://old-worker'), /not an active swarm manager/);
  await create('crash', '--restart-delay', '1s', BUSYBOX, 'false');
  assert.match(await old.migrate(1, '--yes', '--service', 'crash'), /crash is not serving/);
});
