// @covers manager/workloads/cron swarmctl/commands/job.ts

import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { converges, image, Lab, lines, noLab } from '../lab.ts';

/** Jobs and cron jobs with real containers, through swarmctl and the docker CLI. */
const skip = noLab;
let lab: Lab;

before(async () => {
  if (!skip) lab = await Lab.up({ workers: 1 });
});
after(async () => {
  await lab?.down();
});

const swarmctl = (...args: string[]) => lab.swarmctl(lab.manager, ...args);
const attempt = (...args: string[]) => lab.trySwarmctl(lab.manager, ...args);
const docker = (...args: string[]) => lab.exec(lab.manager, 'docker', ...args);
const create = (flags: string, script: string, ...more: string[]) => [
  ...['service', 'create', ...flags.split(' '), ...more],
  ...[image('alpine'), 'sh', '-c', script],
];
const history = async (job: string) =>
  lines(await swarmctl('job', 'history', '--format', '{{.Run}} {{.State}}', job));

test('a cron job runs by hand, and keeps the logs of each run', { skip }, async (t) => {
  const flags = '--name backup --mode cron --timezone Europe/Berlin --history 2 --env N=1';
  const created = await swarmctl(...create(flags, 'echo copy $N', '--schedule', '30 2 29 2 *'));
  assert.match(created, /next run: \d{4}-02-29 02:30:00 \+01:00/);
  assert.match(await swarmctl('job', 'run', 'backup'), /run 1 of backup succeeded/);
  await swarmctl('service', 'update', '--env-add', 'N=2', 'backup');
  assert.deepEqual(await history('backup'), ['1 succeeded']);
  await swarmctl('job', 'run', 'backup');
  assert.equal(await swarmctl('job', 'logs', '--raw', 'backup', '1'), 'copy 1');
  assert.match(await swarmctl('job', 'logs', 'backup'), /^backup\.\S+ +\| copy 2$/);
  await swarmctl('job', 'run', 'backup');
  assert.match((await attempt('job', 'logs', 'backup', '1')).stderr, /has no run 1/);
  t.diagnostic(await swarmctl('job', 'history', 'backup'));
});

test('job run exits with 1 for a run that fails or times out', { skip }, async () => {
  const flags = '--name flaky --mode cron --schedule @yearly --restart-delay 0s --stop-signal KILL';
  await swarmctl(...create(flags, 'echo trying; exit 3'));
  const failed = await attempt('job', 'run', 'flaky');
  assert.equal(failed.code, 1);
  assert.match(failed.stderr, /run 1 of flaky failed: .*exit \(3\)/);
  assert.equal(await swarmctl('job', 'logs', '--raw', 'flaky'), 'trying\ntrying\ntrying');
  await swarmctl('service', 'update', '--timeout', '2s', '--args', 'sleep 600', 'flaky');
  assert.match((await attempt('job', 'run', 'flaky')).stderr, /timed out: not finished after 2s/);
  await converges(async () =>
    assert.doesNotMatch(await swarmctl('service', 'ps', 'flaky'), /Running/),
  );
});

test('the docker CLI makes a global cron job, which can be suspended', { skip }, async (t) => {
  const label = 'swarm.cron.schedule=*/2 * * * * *';
  await docker(
    ...create(
      '--name tick --mode global-job -l swarm.cron.history=100',
      'echo tick',
      '--label',
      label,
    ),
  );
  // Neither command has --detach, and neither may wait for a run.
  await docker(
    ...create('--name rare --mode replicated-job -l swarm.cron.schedule=@yearly', 'true'),
  );
  await docker('service', 'update', '--env-add', 'N=1', 'rare');
  await converges(async () => assert.ok((await history('tick')).includes('2 succeeded'), 'run 2'));
  await swarmctl('job', 'suspend', 'tick');
  assert.equal(await swarmctl('job', 'logs', '--raw', 'tick', '2'), 'tick\ntick');
  assert.match(await swarmctl('job', 'ls'), /tick .* suspended/);
  t.diagnostic(await swarmctl('job', 'ls'));
  const last = async () => Number.parseInt((await history('tick')).find((l) => l[0] !== '-')!, 10);
  const suspendedAt = await last();
  await swarmctl('service', 'update', '--suspend=false', 'tick');
  await converges(async () => assert.ok((await last()) > suspendedAt, 'a run after resuming'));
  t.diagnostic(await swarmctl('job', 'history', 'tick'));
  await docker('service', 'rm', 'tick');
});

test('bad input is refused, and creates nothing', { skip }, async () => {
  const cases: [string[], RegExp][] = [
    [['--schedule', '0 0 30 2 *'], /matches no date/],
    [['--schedule', '@daily', '--timezone', 'Mars/Olympus'], /unknown time zone/],
    [['--schedule', '@daily', '-l', 'swarm.cron.timout=1h'], /Did you mean swarm.cron.timeout/],
    [[], /requires --schedule/],
  ];
  for (const [flags, error] of cases) {
    assert.match(
      (await attempt(...create('--name bad --mode cron', 'true', ...flags))).stderr,
      error,
    );
  }
  assert.doesNotMatch(await swarmctl('service', 'ls'), /\bbad\b/);
});

test('a job that has failed for good ends create and update with its error', {
  skip,
}, async (t) => {
  for (const mode of ['replicated-job', 'global-job']) {
    const flags = `--name ${mode} --mode ${mode} --restart-max-attempts 1 --restart-delay 0s`;
    const created = await attempt(...create(flags, 'exit 7'));
    assert.equal(created.code, 1);
    assert.match(created.stderr, /failed: .*exit \(7\)/);
  }
  const updated = await attempt('service', 'update', '--args', 'sh -c "exit 8"', 'global-job');
  assert.equal(updated.code, 1);
  assert.match(updated.stderr, /failed: .*exit \(8\)/);
  for (const list of [await swarmctl('service', 'ls'), await docker('service', 'ls')]) {
    assert.match(list, /global job +0\/2 \(0\/2 completed\)/);
    t.diagnostic(list);
  }
});

test('service create ends for a global job that succeeds on a retry', { skip }, async () => {
  const flags = '--name retry --mode global-job --restart-delay 0s --mount src=retry,dst=/v';
  const script = 'test -e /v/tried || { touch /v/tried; exit 1; }';
  assert.match(await swarmctl(...create(flags, script)), /2 out of 2 complete\njob complete/);
});
