// The findings and alerts of canaries and autoscaling.

import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { withReplicas } from '../../../../../manager/model/services/autoscale.ts';
import { AutoscalePolicy, AutoscaleStatus } from '../../../../../proto/gen/swarm/autoscale.ts';
import {
  CanaryStatus,
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../../../proto/gen/swarm/canary.ts';
import { Endpoint } from '../../../../../proto/gen/swarm/objects.ts';
import { Stack, Stack_State as StackState } from '../../../../../proto/gen/swarm/stacks.ts';
import {
  TaskState,
  UpdateStatus_UpdateState as UpdateState,
  UpdateStatus,
} from '../../../../../proto/gen/swarm/types.ts';
import { HOST, routedWorld } from '../findings/route-world.ts';
import type { AlertWorld } from './alert-world.ts';

const CANARY_TASK = { canary: { id: 'c' }, specVersion: { index: 2 } };
const UNPLACED = { nodeId: '', status: { state: TaskState.PENDING, err: 'no suitable node' } };

const start = (t: TestContext) => routedWorld(t, `${HOST}:80,tls=off`);
const kinds = async (world: AlertWorld, ref?: string) =>
  (await world.summaries(ref)).map((line) => line.split(':')[0]);

function setCanary(
  world: AlertWorld,
  phase: Phase,
  state: UpdateState,
  reason = 'more errors',
): Promise<void> {
  const now = new Date(world.clock.now());
  const result = {
    verdict: Verdict.FAILED,
    reason,
    stable: { tasks: 1, requests: 900 },
    canary: { tasks: 1, requests: 100, errors: 20 },
  };
  const end = phase === Phase.FAILED && { endedAt: now, results: [result] };
  const previousSpec = world.store.view((tx) => tx.get('service', 'webid')?.spec);
  return world.patch('service', 'webid', {
    previousSpec,
    stableEndpoint: phase <= Phase.AWAITING_PROMOTION ? Endpoint.create() : undefined,
    canaryStatus: CanaryStatus.fromPartial({ id: 'c', phase, policy: { steps: [10] }, ...end }),
    updateStatus: UpdateStatus.fromPartial({ state, startedAt: now, completedAt: now }),
  });
}

async function setScale(
  world: AlertWorld,
  replicas: number,
  max: number,
  cause?: string,
): Promise<void> {
  const spec = world.store.view((tx) => tx.get('service', 'webid')!.spec!);
  await world.patch('service', 'webid', {
    spec: { ...withReplicas(spec, replicas), autoscale: AutoscalePolicy.create({ max }) },
    autoscaleStatus: AutoscaleStatus.fromPartial(cause ? { limit: { cause, message: cause } } : {}),
  });
}

test('a waiting canary is no stuck update, and its tasks hide no stable one', async (t) => {
  const world = await start(t);
  await setCanary(world, Phase.AWAITING_PROMOTION, UpdateState.UPDATING);
  await world.task('web', CANARY_TASK);
  assert.deepEqual(await kinds(world, 'web'), ['info canary-awaiting-promotion']);
  assert.equal((await world.why('web')).status, '1/1 tasks running');
  assert.equal((await world.why('web.1')).object.id, 'task1');
  assert.deepEqual(await world.after(3_600), []);
  await world.patch('task', 'task1', { desiredState: TaskState.SHUTDOWN });
  await world.task('web', UNPLACED);
  assert.ok((await world.after(130)).includes('firing below-replicas web'));
});

test('a canary task that cannot start is a warning without an alert', async (t) => {
  const world = await start(t);
  await setCanary(world, Phase.STARTING, UpdateState.UPDATING);
  await world.task('web', { ...CANARY_TASK, ...UNPLACED });
  assert.deepEqual(await kinds(world, 'web'), ['warning unschedulable', 'info canary-running']);
  assert.deepEqual(await world.after(200), []);
});

test('a failed canary is one finding and one alert, with its figures, until the next update', async (t) => {
  const world = await start(t);
  await world.failed('web', 'task: non-zero exit (1)', CANARY_TASK);
  await setCanary(world, Phase.FAILED, UpdateState.ROLLBACK_COMPLETED, 'long '.repeat(100));
  assert.deepEqual(await kinds(world, 'web'), ['warning canary-failed']);
  const figures =
    /new: 100 requests, 20 \(20%\) failed.*old: 900 requests, 0 failed, 1 task, 0 restarts/;
  assert.match(`${(await world.why('web')).findings[0]?.details}`, figures);
  await world.after(10);
  await world.failover();
  assert.deepEqual(await world.after(300), ['firing canary-failed web']);
  assert.match(`${world.requests[0]?.notification.alerts[0]?.summary}`, figures);
  await setCanary(world, Phase.MEASURING, UpdateState.UPDATING);
  assert.deepEqual((await world.after(10)).slice(1), ['resolved canary-failed web']);
});

test('its stack raises an alert too only if the rollback fails; its own ends after a day', async (t) => {
  const world = await start(t);
  await setCanary(world, Phase.FAILED, UpdateState.ROLLBACK_COMPLETED);
  await world.patch('service', 'webid', { updateStatus: undefined });
  const failures = [{ name: 'web', message: 'canary failed at 10%: more errors' }];
  const stack = Stack.fromPartial({ id: 'shop', state: StackState.ROLLING_BACK, failures });
  await world.store.update((tx) => tx.create('stack', stack));
  assert.deepEqual(await world.after(60), ['firing canary-failed web']);
  const second = { key: 'db', name: 'db', message: 'exited', taskId: '' };
  await world.patch('stack', 'shop', {
    state: StackState.FAILED,
    failures: [...stack.failures, second],
  });
  assert.deepEqual((await world.after(10)).slice(1), ['firing deploy-failed shop']);
  const canaryStatus = CanaryStatus.create({
    phase: Phase.FAILED,
    endedAt: new Date(world.clock.now() - 86_340_000),
  });
  await world.patch('service', 'webid', { canaryStatus });
  assert.deepEqual((await world.after(80)).slice(2), ['resolved canary-failed web']);
  assert.deepEqual(await kinds(world, 'web'), ['info canary-failed']);
});

test('a sleeping service is explained, and raises an alert only if it cannot wake', async (t) => {
  const world = await start(t);
  await setScale(world, 0, 5);
  await world.store.update((tx) => tx.remove('task', 'task1'));
  assert.deepEqual(await kinds(world, 'web'), ['info sleeping']);
  assert.deepEqual([await kinds(world), await kinds(world, HOST)], [[], []]);
  assert.match(`${(await world.why(HOST)).checks?.at(-1)?.summary}`, /is sleeping/);
  assert.deepEqual(await world.after(3_600), []);
  await setScale(world, 1, 5, 'unschedulable');
  await world.task('web', UNPLACED);
  for (const ref of ['web', HOST]) {
    assert.equal((await kinds(world, ref))[0], 'error unschedulable');
    assert.equal((await world.why(ref)).serving, false);
  }
  assert.deepEqual(await world.after(40), ['firing not-serving web']);
  assert.equal((await world.after(200)).length, 1);
});

test('staying at max raises an alert, unless max is 1', async (t) => {
  const world = await start(t);
  await setScale(world, 1, 1, 'max');
  assert.deepEqual([await world.after(600), await kinds(world, 'web')], [[], []]);
  await world.task('web', { slot: 2 });
  await setScale(world, 2, 2, 'max');
  assert.deepEqual(await world.after(110), []);
  assert.deepEqual(await world.after(20), ['firing autoscale-at-max web']);
  await setScale(world, 2, 2);
  assert.deepEqual((await world.after(70)).slice(1), ['resolved autoscale-at-max web']);
});

test('a scale-up without a suitable node raises one alert', async (t) => {
  const world = await start(t);
  await setScale(world, 2, 5, 'unschedulable');
  await world.task('web', { slot: 2, ...UNPLACED });
  assert.deepEqual(await world.after(900), ['firing autoscale-blocked web']);
});

test("a stop and a start do not repeat a failed canary's alert", async (t) => {
  const world = await start(t);
  await setCanary(world, Phase.FAILED, UpdateState.ROLLBACK_COMPLETED);
  assert.deepEqual(await world.after(10), ['firing canary-failed web']);
  for (const stopped of [{ isOnDemand: false }, undefined]) {
    await world.patch('service', 'webid', { stopped, updateStatus: undefined });
    assert.deepEqual(await world.after(10), ['firing canary-failed web']);
  }
});
