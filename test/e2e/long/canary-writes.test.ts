import assert from 'node:assert/strict';
import { test } from 'node:test';
import { AUTOSCALE_LABEL, CANARY_LABEL } from '../../../common/workloads/policies/labels.ts';
import { isUpdatePaused } from '../../../manager/model/releases/facts.ts';
import { withReplicas } from '../../../manager/model/services/autoscale.ts';
import { trafficSplitOf } from '../../../manager/model/services/canary.ts';
import { withForcedUpdate } from '../../../manager/model/services/dirty.ts';
import {
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../proto/gen/swarm/canary.ts';
import { UpdateConfig_UpdateOrder as Order } from '../../../proto/gen/swarm/types.ts';
import { CanaryBench, MANUAL, web } from '../../unit/manager/workloads/canary/bench.ts';

test('without routes the share follows the task count', async (t) => {
  const bench = await CanaryBench.start(t, {
    route: '',
    replicas: 3,
    policy: 'steps=0/10,interval=5s',
  });
  await bench.release('v2', Phase.MEASURING);
  assert.equal(bench.tasks('v2')[0]?.canary?.isRoutedOnly, true);
  await bench.stack.until(() => bench.status.share === 25);
  assert.equal(bench.tasks('v2')[0]?.canary?.isRoutedOnly, false);
  await bench.settle();
  assert.equal(bench.status.results[1]?.verdict, Verdict.PASSED_BY_HEALTH);
});

test('blue/green switches all replicas at once', async (t) => {
  const bench = await CanaryBench.start(t, { replicas: 3, policy: 'steps=0,interval=5s,manual' });
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  const green = bench.ids('v2');
  await bench.act('promote');
  await bench.plane.run(1_000);
  assert.equal(trafficSplitOf(bench.service)?.share, 100);
  assert.equal(bench.running, 'v1 v1 v1 v2 v2 v2');
  await bench.plane.run(1_500);
  assert.deepEqual(bench.ids(), green);
});

test('a single stop-first replica serves throughout, however early the promotion', async (t) => {
  const bench = await CanaryBench.start(t, {
    replicas: 1,
    spec: { update: { order: Order.STOP_FIRST } },
  });
  let wasDown = false;
  bench.plane.store.subscribe(() => {
    wasDown ||= bench.running === '';
  });
  await bench.release('v2');
  await bench.settle();
  await Promise.all([bench.release('v3'), bench.act('promote')]);
  await bench.settle();
  assert.deepEqual([bench.running, wasDown], ['v3', false]);
});

test('a second update is compared with the stable version, and rolls back to it', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  const old = bench.ids();
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  await bench.release('v3', Phase.MEASURING);
  assert.equal(bench.running, 'v1 v1 v3*');
  await bench.rollBack();
  await assert.rejects(bench.rollBack(), /does not have a previous spec/);
  await bench.settle();
  assert.equal(bench.status.phase, Phase.CANCELLED);
  await bench.release('v4', Phase.MEASURING);
  await bench.release('v1', Phase.CANCELLED);
  await bench.plane.run(1_000);
  assert.deepEqual(bench.ids(), old);
});

test('after a paused update, the version that serves is the stable one', async (t) => {
  const bench = await CanaryBench.start(t, { policy: '', replicas: 3 });
  await bench.release('crash');
  await bench.stack.until(() => isUpdatePaused(bench.service));
  await bench.stack.submit([web({ image: 'v2', replicas: 3 })]);
  await bench.reach(Phase.MEASURING);
  await bench.untilRunning('v1 v1 v1 v2*');
});

test('restarts and scaling have no canary, and one without old tasks is skipped', async (t) => {
  const bench = await CanaryBench.start(t);
  await bench.act('restart');
  await bench.stack.update('web', withForcedUpdate);
  await bench.scale(0);
  await bench.untilRunning('');
  assert.equal(bench.service.canaryStatus, undefined);
  await bench.release('v2', Phase.SKIPPED);
  await bench.scale(1);
  await bench.untilRunning('v2');
});

test('a stop and a scale to 0 suspend the canary', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  for (const [suspend, resume] of [
    [() => bench.act('stop'), () => bench.act('start')],
    [() => bench.scale(0), () => bench.scale(2)],
  ] as const) {
    await suspend();
    await bench.plane.run(60_000);
    assert.deepEqual([bench.running, bench.status.share], ['', 0]);
    await resume();
    await bench.reach(Phase.AWAITING_PROMOTION);
    assert.equal(bench.running, 'v1 v1 v2*');
  }
});

test('a new policy repeats the steps, and its removal skips none', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  const ids = bench.ids();
  await assert.rejects(bench.label(CANARY_LABEL, 'none'), /canary is in progress/);
  await assert.rejects(bench.act('restart'), /canary is in progress/);
  await bench.label(CANARY_LABEL, 'steps=20,interval=5s');
  await bench.reach(Phase.MEASURING);
  assert.deepEqual([bench.status.share, bench.status.results, bench.ids()], [20, [], ids]);
  await bench.stack.deploy([web({ image: 'v3', policy: '' })]);
  assert.equal(bench.running, 'v3 v3');
});

test('a sleeping service wakes in both versions', async (t) => {
  const bench = await CanaryBench.start(t, {
    replicas: 1,
    labels: { [AUTOSCALE_LABEL]: 'min=0,max=1' },
  });
  for (const { id } of bench.plane.nodes) bench.silentNodes.add(id);
  await bench.plane.run(10_000);
  const { spec } = bench.service;
  await bench.plane.store.update((tx) =>
    tx.update('service', { ...bench.service, spec: spec && withReplicas(spec, 0) }),
  );
  await bench.plane.run(5_000);
  assert.equal(bench.running, '');
  await bench.release('v2', Phase.MEASURING);
  assert.equal(bench.running, 'v1 v2*');
});

test('a release does not skip its canary because the old tasks are yet to be created', async (t) => {
  const bench = await CanaryBench.start(t);
  await bench.act('stop');
  await bench.untilRunning('');
  await Promise.all([bench.act('start'), bench.release('v2')]);
  await bench.untilRunning('v1 v1 v2*');
});

test('a changed route that the stable version could not serve is refused', async (t) => {
  const bench = await CanaryBench.start(t, { route: 'web.test:80,tls=off,allow=10.0.0.0/8' });
  await assert.rejects(
    bench.label('swarm.routes', 'new.test:81,tls=off'),
    /old version could not serve/,
  );
  await assert.rejects(bench.label('swarm.routes', 'web.test:81,tls=off'), /would expose port 80/);
  await bench.label('swarm.routes', 'web.test:81,tls=off,allow=10.0.0.0/8');
  await assert.rejects(bench.label('swarm.routes', 'new.test:81,tls=off'), /could not serve/);
});

test('a forced update does not drop the policy in mid-canary', async (t) => {
  const bench = await CanaryBench.start(t);
  const annotations = bench.service.spec?.annotations ?? assert.fail();
  const labels = { ...annotations.labels, [CANARY_LABEL]: 'none' };
  await bench.release('v2');
  await assert.rejects(
    bench.stack.update('web', (spec) =>
      withForcedUpdate({ ...spec, annotations: { ...annotations, labels } }),
    ),
    /canary is in progress/,
  );
});
