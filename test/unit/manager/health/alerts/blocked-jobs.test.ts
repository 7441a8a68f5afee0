import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { JobRun, JobRun_State as State } from '../../../../../proto/gen/swarm/objects.ts';
import { TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { AlertWorld } from './alert-world.ts';

const FIRING = ['firing job-blocked job'];
const PENDING = { state: TaskState.PENDING, err: 'no suitable node' };
const replicatedJob = { totalCompletions: 2, maxConcurrent: 2 };
const mode = { $case: 'replicatedJob', replicatedJob } as const;

const runs = (...states: State[]) => ({
  cronStatus: {
    runs: states.map((state, i) => JobRun.fromPartial({ number: i + 1, state })),
    vixieSchedules: [],
  },
});
const ofRun = (index: number) => ({ jobIteration: { index }, desiredState: TaskState.COMPLETE });

async function cronWorld(t: TestContext, labels = {}, states = [State.RUNNING]) {
  const world = await AlertWorld.start(t);
  const annotations = { name: 'job', labels: { 'swarm.cron.schedule': '0 2 * * *', ...labels } };
  await world.service('job', { spec: { annotations, mode }, jobStatus: {}, ...runs(...states) });
  return world;
}

test('runs that cannot be scheduled fire, although each replaces the last, until a task runs', async (t) => {
  const world = await cronWorld(t);
  await world.task('job', { ...ofRun(1), nodeId: '', status: PENDING });
  assert.match((await world.why('job')).status, /^run 1 waiting/);
  assert.deepEqual(await world.after(70), []);
  await world.patch('service', 'jobid', runs(State.REPLACED, State.RUNNING));
  await world.task('job', { ...ofRun(2), nodeId: '', status: PENDING });
  assert.deepEqual(await world.after(70), FIRING);
  await world.task('job', { ...ofRun(2), slot: 2 });
  assert.deepEqual(await world.after(10), [...FIRING, 'resolved job-blocked job']);
});

test('a slow start fires after ten minutes', async (t) => {
  const world = await cronWorld(t);
  await world.task('job', { ...ofRun(1), status: { state: TaskState.PREPARING } });
  assert.deepEqual(await world.after(590), []);
  assert.deepEqual(await world.after(20), FIRING);
});

test('a job that gets no task fires, and so does an unreadable schedule', async (t) => {
  const plain = await AlertWorld.start(t);
  await plain.service('job', { spec: { mode }, jobStatus: {} });
  assert.deepEqual(await plain.after(130), FIRING);
  const cron = await cronWorld(t, { 'swarm.cron.timezone': 'Mars/Olympus' }, []);
  assert.deepEqual(await cron.after(130), FIRING);
});

test('a cron job between runs fires nothing', async (t) => {
  const world = await cronWorld(t, {}, [State.SUCCEEDED]);
  assert.deepEqual(await world.after(700), []);
});
