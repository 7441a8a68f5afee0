import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type JobRun, JobRun_State as State } from '../../../../../proto/gen/swarm/objects.ts';
import { JOB_COLUMNS, runColumns } from '../../../../../swarmctl/output/objects/job-list.ts';
import { jobToApi } from '../../../../../swarmd/api/convert/services/job.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';
import { webWorld } from './world.ts';

function cronWorld(runs: Partial<JobRun>[], labels: Record<string, string> = {}, aheadMs = 0) {
  const annotations = { name: 'web', labels: { 'swarm.cron.schedule': '0 2 * * *', ...labels } };
  const replicatedJob = { totalCompletions: 1, maxConcurrent: 1 };
  return webWorld({
    spec: { annotations, mode: { $case: 'replicatedJob', replicatedJob } },
    cronStatus: { cursor: new Date(new VirtualClock().now() + aheadMs), runs },
  });
}

const FAILED = { number: 1, state: State.FAILED, message: 'exit (3)' };

test('a cron job is healthy between runs, once a run has succeeded', async () => {
  const world = await cronWorld([FAILED, { number: 2, state: State.SUCCEEDED }]);
  await world.failed('web', 'exit (3)', { jobIteration: { index: 1 }, spec: { restart: {} } });
  const { status, findings } = await world.why('web');
  assert.deepEqual([status, findings], ['run 2 succeeded, next at 1970-01-01T02:00:00Z', []]);
});

test('a failed run stays an error while the next one runs, and skipped runs are a warning', async () => {
  const skipped = { state: State.SKIPPED, skippedCount: 2, message: 'run 2 is active' };
  const world = await cronWorld([FAILED, { number: 2, state: State.RUNNING }, skipped]);
  assert.deepEqual(await world.summaries('web'), [
    'error cron-run-failed: run 1 failed: exit (3)',
    'warning cron-run-skipped: skipped 2 runs: run 2 is active',
  ]);
});

test('a suspended job says so', async () => {
  const world = await cronWorld([], { 'swarm.cron.suspend': 'true' });
  assert.deepEqual(await world.summaries('web'), [
    'info cron-suspended: the schedule is suspended',
  ]);
});

test('a job that waits for the time of a clock that was ahead is an error', async () => {
  const { findings } = await (await cronWorld([], {}, 24 * 3_600_000)).why('web');
  assert.deepEqual(
    findings.map(({ severity, kind }) => `${severity} ${kind}`),
    ['error cron-clock-ahead'],
  );
  assert.match(findings[0]?.advice ?? '', /service update --force web/);
});

test('a time zone that this manager lacks is a finding, and the job is still listed', async () => {
  const runs = [{ number: 1, state: State.SUCCEEDED }];
  const world = await cronWorld(runs, { 'swarm.cron.timezone': 'Mars/Olympus' });
  assert.deepEqual(await world.summaries('web'), [
    'error cron-unreadable: this manager cannot read the schedule: unknown time zone "Mars/Olympus"',
  ]);
  const [job] = world.store.view((tx) => Array.from(tx.all('service'), (one) => jobToApi(tx, one)));
  assert.ok(job, 'the job exists');
  assert.deepEqual(
    JOB_COLUMNS.slice(2, 5).map(({ value }) => value(job)),
    ['0 2 * * *', 'Mars/Olympus', 'unknown time zone "Mars/Olympus"'],
  );
  const run = { State: 'running', Message: '', StartedAt: '2026-01-01T02:00:00Z' } as const;
  assert.equal(runColumns(job)[2]?.value(run), '2026-01-01 02:00:00 UTC');
});
