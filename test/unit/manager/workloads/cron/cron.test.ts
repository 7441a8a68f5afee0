import assert from 'node:assert/strict';
import { test } from 'node:test';
import { jobOutcome } from '../../../../../manager/model/services/jobs.ts';
import { UpdateServiceRequest_Rollback as Rollback } from '../../../../../proto/gen/swarm/control.ts';
import {
  NodeState,
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { JobBench, type PartialSpec } from './bench.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const schedule = '* * * * *';
const GLOBAL: PartialSpec = { mode: { $case: 'globalJob', globalJob: {} } };
const replicas = (totalCompletions: number, maxConcurrent = 1): PartialSpec => ({
  mode: { $case: 'replicatedJob', replicatedJob: { totalCompletions, maxConcurrent } },
});

test('a cron job runs at its instants, and never because it was created or updated', async () => {
  const bench = await JobBench.start({ schedule }, replicas(3, 2));
  await bench.sim.run(30_000);
  await bench.update({ timeout: '1h' });
  await bench.sim.run(29_999);
  assert.deepEqual(bench.tasks, []);
  await bench.sim.run(70_000);
  assert.deepEqual(bench.history, ['1 SUCCEEDED', '2 SUCCEEDED']);
  assert.equal(bench.tasks.length, 6);
  assert.deepEqual(bench.runs[1]?.startedAt, new Date('2026-01-01T00:02:00Z'));
});

test('a new schedule applies from the update on', async () => {
  const bench = await JobBench.start({ schedule: '@daily' });
  await bench.sim.run(10.5 * MINUTE);
  await bench.update({ schedule });
  await bench.sim.run(40_000);
  assert.deepEqual(bench.history, ['1 SUCCEEDED']);
  assert.deepEqual(bench.runs[0]?.scheduledAt, new Date('2026-01-01T00:11:00Z'));
});

test('the history keeps its tasks, whatever the task history limit', async () => {
  const bench = await JobBench.start(
    { schedule, history: '3' },
    { task: { restart: { condition: 0 } } },
  );
  await bench.sim.limitHistory(1);
  bench.tasksEnd(TaskState.FAILED, 1_000);
  await bench.sim.run(5.5 * MINUTE);
  assert.deepEqual(bench.history, ['3 FAILED', '4 FAILED', '5 FAILED']);
  assert.deepEqual(bench.tasks.map(({ jobIteration }) => jobIteration?.index).sort(), [3, 4, 5]);
});

test('a failing run ends after three attempts, and the next has its own', async () => {
  const bench = await JobBench.start({ schedule });
  bench.tasksEnd(TaskState.FAILED, 1_000);
  await bench.sim.run(2.5 * MINUTE);
  assert.deepEqual(bench.history, ['1 FAILED', '2 FAILED']);
  assert.equal(bench.tasks.length, 6);
});

test('forbid skips and records instants while a run is active', async () => {
  const bench = await JobBench.start({ schedule });
  bench.tasksEnd(TaskState.COMPLETE, 2.5 * MINUTE);
  await bench.sim.run(4.2 * MINUTE);
  assert.deepEqual(bench.history, ['1 SUCCEEDED', 'SKIPPED 2', '2 RUNNING']);
  assert.equal(bench.runs[1]?.message, 'run 1 has not finished');
  await assert.rejects(bench.control.runJob({ serviceId: bench.id }), /run 2 has not finished/);
});

test('allow runs side by side, up to the limit', async () => {
  const bench = await JobBench.start({ schedule, overlap: 'allow' });
  bench.tasksEnd(TaskState.COMPLETE, HOUR);
  await bench.sim.run(12.5 * MINUTE);
  assert.equal(new Set(bench.running).size, 10);
  assert.equal(bench.history.at(-1), 'SKIPPED 2');
});

test('replace starts the new run once the old container has stopped', async () => {
  const bench = await JobBench.start({ schedule, overlap: 'replace' });
  bench.tasksEnd(TaskState.COMPLETE, HOUR, 5_000);
  await bench.sim.run(2 * MINUTE + 4_000);
  assert.deepEqual(bench.history, ['1 REPLACED', '2 RUNNING']);
  assert.deepEqual(bench.running, [1]);
  await bench.sim.run(2_000);
  assert.deepEqual(bench.running, [2]);
});

test('a timeout stops the run, also under a new leader', async () => {
  const bench = await JobBench.start({ schedule, timeout: '20s' });
  bench.tasksEnd(TaskState.COMPLETE, HOUR);
  await bench.sim.run(70_000);
  await bench.outage(1_000);
  assert.deepEqual(bench.running, [1]);
  await bench.sim.run(10_000);
  assert.deepEqual([bench.history, bench.running], [['1 TIMED_OUT'], []]);
});

test('a suspended job skips its instants, runs by hand, and does not catch up', async () => {
  const bench = await JobBench.start({ schedule, suspend: 'true' });
  assert.deepEqual(await bench.control.runJob({ serviceId: bench.id }), { number: 1 });
  await bench.sim.run(3.5 * MINUTE);
  await bench.update({ suspend: 'false' });
  await bench.sim.run(1_000);
  assert.deepEqual(bench.history, ['1 SUCCEEDED', 'SKIPPED 3']);
  assert.equal(bench.runs[1]?.message, 'suspended');
  await bench.sim.run(40_000);
  assert.equal(bench.history.at(-1), '2 SUCCEEDED');
});

test('after an outage the latest instant runs if it is within the catch-up deadline', async () => {
  const bench = await JobBench.start({ schedule: '@hourly', 'catch-up': '10m' });
  await bench.outage(3 * HOUR + 9 * MINUTE);
  assert.deepEqual(bench.history, ['SKIPPED 2', '1 RUNNING']);
  await bench.outage(2 * HOUR + 2 * MINUTE);
  assert.deepEqual(bench.history, ['SKIPPED 2', '1 SUCCEEDED', 'SKIPPED 2']);
});

test('a year of missed instants is one record', async () => {
  const bench = await JobBench.start({ schedule: '* * * * * *', timezone: 'Europe/Berlin' });
  await bench.outage(365 * 24 * HOUR);
  assert.deepEqual(bench.history, ['SKIPPED 50', '1 RUNNING']);
  const [skipped, run] = bench.runs;
  assert.equal(skipped?.isCountPartial, true);
  assert.deepEqual(skipped?.skippedUntil, new Date('2026-12-31T23:59:59Z'));
  assert.deepEqual(run?.scheduledAt, new Date('2027-01-01T00:00:00Z'));
});

test('a clock step forward is noticed, and a step back repeats nothing', async () => {
  const bench = await JobBench.start({ schedule: '@daily' });
  await bench.sim.run(0);
  bench.clockStep = 24 * HOUR;
  await bench.sim.run(MINUTE);
  assert.deepEqual(bench.history, ['1 SUCCEEDED']);
  bench.clockStep -= 5 * MINUTE;
  await bench.update({ history: '5' });
  await bench.outage(0);
  await bench.sim.run(10 * MINUTE);
  assert.deepEqual(bench.history, ['1 SUCCEEDED']);
});

test('a job resumes by itself after a fast clock is corrected, and repeats no run', async () => {
  const bench = await JobBench.start({ schedule: '@hourly' });
  bench.clockStep = 2 * HOUR;
  await bench.sim.run(MINUTE);
  bench.clockStep = 0;
  await bench.sim.run(2 * HOUR);
  assert.deepEqual(bench.history, ['SKIPPED 1', '1 SUCCEEDED', '2 SUCCEEDED', 'SKIPPED 1']);
});

for (const [what, cron, forceUpdate] of [
  ['a new schedule', { schedule: '*/1 * * * *' }, 0],
  ['a forced update', {}, 1],
] as const) {
  test(`${what} resumes a job after the clock was far ahead`, async () => {
    const bench = await JobBench.start({ schedule, history: '1' });
    bench.clockStep = 365 * 24 * HOUR;
    await bench.sim.run(40_000);
    bench.clockStep = 0;
    await bench.update({ timeout: '1h' });
    await bench.sim.run(2 * MINUTE);
    assert.equal(bench.history.at(-1), '1 SUCCEEDED');
    await bench.update(cron, { forceUpdate });
    await bench.sim.run(MINUTE);
    assert.deepEqual(bench.history.slice(1), ['2 SUCCEEDED']);
  });
}

test('a change of a cron job is complete at once, and so is its rollback', async () => {
  const bench = await JobBench.start({ schedule });
  const service = () => bench.sim.service(bench.id);
  assert.equal(service().updateStatus?.state, UpdateState.COMPLETED);
  await bench.update({ timeout: '1h' });
  const { meta, spec } = service();
  await bench.control.updateService({
    serviceId: bench.id,
    version: meta?.version,
    spec: spec!,
    rollback: Rollback.PREVIOUS,
  });
  await bench.sim.run(1_000);
  assert.equal(service().updateStatus?.state, UpdateState.COMPLETED);
});

test('a global run covers every node, and fails when it loses one or has none', async () => {
  const bench = await JobBench.start({ schedule }, GLOBAL);
  await bench.sim.run(2 * MINUTE + 500);
  assert.deepEqual(bench.running, [2, 2]);
  await bench.sim.setNode('n1', NodeState.DOWN);
  await bench.sim.run(10_000);
  await bench.sim.setNode('n2', NodeState.DOWN);
  await bench.sim.run(MINUTE);
  assert.deepEqual(bench.history, ['1 SUCCEEDED', '2 FAILED', '3 FAILED']);
  assert.match(bench.runs[1]?.message ?? '', /node became unavailable \(on n1\)/);
  assert.match(bench.runs[2]?.message ?? '', /no node is eligible/);
});

test('specs that cannot work are refused, and change nothing', async () => {
  const refused = (spec: PartialSpec, error: RegExp) =>
    assert.rejects(JobBench.start({ schedule }, spec), error);
  await refused({ mode: { $case: 'global', global: {} } }, /only a job can have a schedule/);
  await refused(replicas(0), /at least one replica/);
  await refused(replicas(201), /over the limit/);
  await refused({ task: { restart: { window: { seconds: 5 } } } }, /restart window/);
  const bench = await JobBench.start({ schedule });
  const before = bench.sim.service(bench.id);
  await assert.rejects(
    bench.update({}, { keepsLabels: false }),
    /schedule of a cron job cannot be removed/,
  );
  await assert.rejects(bench.update({ schedule: '0 0 30 2 *' }), /matches no date/);
  assert.equal(bench.sim.service(bench.id), before);
});

test('a job without a schedule has failed once nothing is left to try, and can run again', async () => {
  const task = { restart: { condition: 1, maxAttempts: 1 } };
  for (const mode of [replicas(5, 2), GLOBAL]) {
    const bench = await JobBench.start({}, { ...mode, task });
    const { sim, control, id } = bench;
    const state = () => sim.store.view((tx) => jobOutcome(tx, sim.service(id)).state);
    bench.tasksEnd(TaskState.FAILED, 1_000);
    await sim.run(3_000);
    assert.equal(state(), 'running');
    await assert.rejects(control.runJob({ serviceId: id }), /has not finished/);
    await sim.run(10_000);
    assert.equal(state(), 'failed');
    bench.tasksEnd(TaskState.COMPLETE, 1_000);
    await control.runJob({ serviceId: id });
    await sim.run(10_000);
    assert.equal(state(), 'succeeded');
  }
});
