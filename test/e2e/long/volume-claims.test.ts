// @covers manager/data/records manager/workloads/scheduler

import assert from 'node:assert/strict';
import { readFile, rm } from 'node:fs/promises';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

const skip = noLab;
const WRITE = ['sh', '-c', 'echo started >> /data/log; exec sleep 1d'];
const QUICK = ['--restart-delay', '200ms', '--stop-grace-period', '0s', '--update-monitor', '1ms'];
let lab: Lab;

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const setAvailability = (node: string, availability: string) =>
  swarmctl('node', 'update', '--availability', availability, node);

function create(name: string, mount: string, command: readonly string[], ...flags: string[]) {
  const options = [...QUICK, ...flags, '--name', name, '--mount', `dst=/data,${mount}`];
  return swarmctl('service', 'create', ...options, image('busybox'), ...command);
}

function psShows(service: string, pattern: RegExp, ...flags: string[]): Promise<void> {
  return converges(async () => {
    const { stdout, stderr } = await lab.trySwarmctl(
      lab.manager,
      'service',
      'ps',
      ...flags,
      service,
    );
    assert.match(`${stdout}${stderr}`, pattern);
  });
}

/** The rows of `volume ls --cluster`, without the name. */
function copiesAre(volume: string, expected: readonly string[]): Promise<void> {
  return converges(async () => {
    const table = await swarmctl('volume', 'ls', '--cluster', '-f', `name=^${volume}$`);
    const rows = lines(table).map((row) => row.split(/ +/).slice(1).join(' '));
    assert.deepEqual(rows.slice(1), expected);
  });
}

before(async () => {
  if (skip) return;
  lab = await Lab.up({ workers: 1 });
  await setAvailability(lab.manager, 'pause');
  await create('db', 'src=data', WRITE);
  await create('cache', 'src=cache,volume-label=swarm.volume.policy=prefer', WRITE);
  await setAvailability(lab.manager, 'active');
});
after(() => lab?.down());

test('an update keeps a task with its data, although another node is idle', { skip }, async () => {
  await swarmctl('service', 'update', '--env-add', 'V=2', 'db');
  await copiesAre('data', ['worker-1 db.1 16B owned worker-1 1 db.1']);
});

test('on a drain, pin waits with the remedies and prefer warns', { skip }, async () => {
  await setAvailability('worker-1', 'drain');
  await psShows(
    'db',
    /db\.1: volume data is on worker-1, which is drained.*release worker-1\/data/,
  );
  await psShows('cache', /WARNING: cache\.1 starts with an empty volume cache on manager/);
});

test('a release starts the task empty, and the old copy is flagged', { skip }, async () => {
  assert.equal(await swarmctl('volume', 'release', 'data'), 'worker-1/data');
  await copiesAre('data', [
    'manager db.1 8B owned manager 1 db.1',
    'worker-1 16B released (db.1 uses the copy on manager) worker-1 1 db.1',
  ]);
  await assert.rejects(swarmctl('volume', 'release', 'data'), /in use by task db\.1/);
  await assert.rejects(swarmctl('volume', 'release', 'nothing'), /no record of volume/);
});

test('a claim outlives its service, and ends with the volume', { skip }, async () => {
  await swarmctl('service', 'rm', 'db');
  await converges(() => lab.swarmctl('worker-1', 'volume', 'rm', 'data'));
  await copiesAre('data', ['manager db.1 8B owned manager 1 db.1']);
  await converges(() => swarmctl('volume', 'rm', 'data'));
  await copiesAre('data', []);
});

test('a task whose command cannot be executed leaves no claim', { skip }, async () => {
  await create('typo', 'src=typo', ['/no/such/file'], '-d', '--restart-condition', 'none');
  await psShows('typo', /Failed/);
  await copiesAre('typo', ['manager 0B unclaimed']);
});

test('a mount with other driver options than the volume is rejected', { skip }, async () => {
  await swarmctl('volume', 'create', 'plain');
  await create('shm', 'src=plain,volume-opt=type=tmpfs,volume-opt=device=tmpfs', WRITE, '-d');
  await psShows('shm', /Rejected.*already exists with other driver options/, '--no-trunc');
});

test('a service that is created again starts after its old task has stopped', {
  skip,
}, async () => {
  const stopsSlowly = `trap 'sleep 5; echo stopped >> /data/log; exit' TERM
    echo started >> /data/log; sleep 1d & wait`;
  const start = () =>
    create('slow', 'src=slow', ['sh', '-c', stopsSlowly], '--stop-grace-period', '1m');
  await start();
  await swarmctl('service', 'rm', 'slow');
  await start();
  await converges(async () => {
    const log = await readFile(lab.stateFile(lab.manager, 'volumes/slow/_data/log'), 'utf8');
    assert.deepEqual(lines(log), ['started', 'stopped', 'started']);
  });
});

test('a pinned task does not start once the directory of its volume is gone', {
  skip,
}, async () => {
  await create('wiped', 'src=wiped', WRITE);
  await swarmctl('service', 'scale', 'wiped=0');
  await rm(lab.stateFile(lab.manager, 'volumes/wiped'), { recursive: true });
  await swarmctl('service', 'scale', '-d', 'wiped=1');
  await psShows('wiped', /volume wiped is missing on manager/, '--no-trunc');
});
