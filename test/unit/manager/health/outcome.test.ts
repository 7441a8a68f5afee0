import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { OutcomeQuery } from '../../../../common/api/health/outcome.ts';
import { outcomeOf } from '../../../../manager/health/outcome/outcome.ts';
import type { ReadTx } from '../../../../manager/store/types.ts';
import { RestartPolicy_RestartCondition as Condition } from '../../../../proto/gen/swarm/specs.ts';
import { NodeState, TaskReason, TaskState } from '../../../../proto/gen/swarm/types.ts';
import { serviceRow } from '../../../../swarmd/dashboard/state/rows.ts';
import { World, webWorld } from './findings/world.ts';

const EXIT = 'task: non-zero exit (3)';
const GLOBAL = { $case: 'global', global: {} } as const;
const replicated = (replicas: number) =>
  ({ $case: 'replicated', replicated: { replicas } }) as const;
const exited = (restart: object) => ({
  spec: { restart },
  desiredState: TaskState.SHUTDOWN,
  status: { state: TaskState.COMPLETE },
});

function outcome({ clock, store, raft }: World, query: OutcomeQuery = {}) {
  return outcomeOf({ clock, raft, view: <T>(read: (tx: ReadTx) => T) => store.view(read) }, query);
}

async function brief(world: World, query?: OutcomeQuery): Promise<string> {
  const { services } = await outcome(world, query);
  return services
    .map(({ state, reason, done, total }) => `${state} ${reason} ${done}/${total}`)
    .join();
}

test('a change is over once the tasks have kept running since it', async () => {
  const world = await webWorld();
  assert.equal(await brief(world), 'pending converging 0/1');
  await world.task('web');
  assert.equal(await brief(world), 'pending verifying 1/1');
  assert.equal(await brief(world, { stableMs: 0 }), 'succeeded running 1/1');
  await world.clock.advance(5_000);
  assert.equal(await brief(world), 'succeeded running 1/1');
  assert.equal(await brief(world, { since: 'now' }), 'pending verifying 1/1');
});

test('a task is not up while a user restarts its container', async () => {
  const world = await webWorld();
  await world.task('web', { status: { state: TaskState.RUNNING, reason: TaskReason.RESTARTING } });
  assert.match(await brief(world, { stableMs: 0 }), /^pending converging 0\/1/);
});

test('an unhealthy task is not up while it stops', async () => {
  const world = await webWorld();
  await world.task('web', { status: { state: TaskState.RUNNING, reason: TaskReason.UNHEALTHY } });
  assert.match(await brief(world, { stableMs: 0 }), /^pending converging 0\/1/);
});

test('only a release waits for tasks of the current spec', async () => {
  const world = await webWorld({ specVersion: { index: 2 } });
  await world.task('web');
  assert.equal(await brief(world, { stableMs: 0 }), 'succeeded running 1/1');
  assert.equal(await brief(world, { stableMs: 0, release: true }), 'pending converging 0/1');
});

test('failures count only in the named slots, and since the given time', async () => {
  const world = await webWorld({ spec: { mode: replicated(2) } });
  await world.task('web', { slot: 2 });
  await world.failed('web', EXIT);
  await world.task('web', { status: { state: TaskState.READY } });
  const of = (ref: string, since?: string) => brief(world, { services: [ref], since, stableMs: 0 });
  assert.equal(await of('web.1'), 'failed tasks-failing 0/1');
  assert.equal(await of('web.1', 'now'), 'pending converging 0/1');
  assert.equal(await of('web.2'), 'succeeded running 1/1');
  assert.equal(await of('web.3'), 'succeeded idle 0/0');
  assert.equal(await of('removed.1'), '');
  const {
    state,
    services: [web],
  } = await outcome(world);
  assert.deepEqual(
    [state, web?.message, web?.graceMs, web?.hasCrashed],
    ['failed', EXIT, 30_000, true],
  );
});

test('a slot that may not restart has failed without a grace, whenever it ended', async () => {
  const world = await webWorld();
  await world.failed('web', EXIT, { spec: { restart: { condition: Condition.NONE } } });
  const [web] = (await outcome(world, { since: 'now' })).services;
  assert.deepEqual(
    [web?.state, web?.graceMs, web?.cause?.kind],
    ['failed', undefined, 'restarts-exhausted'],
  );
});

test('a task on a silent node is no success', async () => {
  const world = await webWorld();
  await world.nodes(['silent'], () => ({ status: { state: NodeState.UNKNOWN } }));
  await world.task('web', { nodeId: 'silent' });
  assert.equal(await brief(world, { stableMs: 0 }), 'pending converging 1/1');
});

for (const mode of [replicated(1), GLOBAL]) {
  for (const condition of [Condition.NONE, Condition.ON_FAILURE]) {
    test(`${mode.$case}, restart ${Condition[condition]}: an exit with 0 is completed everywhere`, async () => {
      const world = new World();
      await world.nodes(['a']);
      await world.service('web', { spec: { mode } });
      const restart = { condition, maxAttempts: 1 };
      await world.failed('web', EXIT, { spec: { restart } });
      await world.task('web', exited(restart));
      assert.equal(await brief(world, { release: true, since: 'now' }), 'succeeded completed 1/1');
      assert.equal((await outcome(world, { services: ['web.1'] })).state, 'succeeded');
      const { status, verdict } = await world.why('web');
      assert.deepEqual([status, verdict], ['1/1 tasks completed, 0 running', 'idle']);
      const row = world.store.view((tx) => serviceRow(tx, tx.get('service', 'webid')!));
      assert.deepEqual([row.progress, row.completed, row.desired], ['completed', 1, 1]);
    });
  }

  test(`${mode.$case}: completed work does not need its node`, async () => {
    const world = new World();
    await world.nodes(['a'], () => ({ status: { state: NodeState.DOWN } }));
    await world.service('web', { spec: { mode } });
    await world.task('web', exited({ condition: Condition.NONE }));
    assert.equal((await outcome(world)).state, 'succeeded');
    assert.doesNotMatch(`${await world.summaries('web')}`, /error|warning/);
  });
}

test('a task that is meant to keep running has not completed when its restarts run out', async () => {
  const world = await webWorld();
  for (const _ of [1, 2])
    await world.task('web', exited({ condition: Condition.ANY, maxAttempts: 1 }));
  assert.equal(await brief(world), 'failed tasks-failing 0/1');
});
