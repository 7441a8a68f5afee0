import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isUpdatePaused } from '../../../manager/model/releases/facts.ts';
import { activeCanary } from '../../../manager/model/services/canary.ts';
import { imageOf, withContainer } from '../../../manager/model/specs/specs.ts';
import { isRunning } from '../../../manager/model/tasks/tasks.ts';
import { CanaryStatus_Phase as Phase } from '../../../proto/gen/swarm/canary.ts';
import fc from '../../support/fast-check.ts';
import { CanaryBench, MANUAL, web } from '../../unit/manager/workloads/canary/bench.ts';

test('a crashing release fails with its exit', async (t) => {
  const bench = await CanaryBench.start(t, { route: '' });
  const old = bench.ids();
  await bench.release('crash', Phase.FAILED);
  await bench.settle();
  assert.match(bench.status.message, /restarts.*last exit: .*exit/);
  assert.deepEqual(bench.ids(), old);
});

test('an exit that is not retried fails at once', async (t) => {
  const bench = await CanaryBench.start(t, { task: { restart: { condition: 0 } } });
  await bench.release('crash', Phase.FAILED);
  assert.match(bench.status.message, /task \w+ ended/);
});

test('one crash fails neither the canary nor the update after it', async (t) => {
  const bench = await CanaryBench.start(t);
  await bench.release('v2', Phase.MEASURING);
  bench.crash('v2');
  await bench.settle();
  assert.equal(bench.running, 'v2 v2');
  assert.equal(bench.service.updateStatus?.message, 'update completed');
});

test('the limit of replicas per node counts both versions', async (t) => {
  const bench = await CanaryBench.start(t, {
    replicas: 3,
    task: { placement: { maxReplicas: 1 } },
  });
  await bench.release('v2', Phase.FAILED);
  assert.match(bench.status.message, /could not be scheduled.*max replicas per node/);
  assert.equal(bench.running, 'v1 v1 v1');
});

test('a release that never starts gets no share, and fails', async (t) => {
  const bench = await CanaryBench.start(t);
  for (const { engine } of bench.plane.nodes) engine.hangsIn = 'create';
  await bench.release('v2');
  await bench.plane.run(500_000);
  assert.deepEqual([bench.status.phase, bench.status.share], [Phase.STARTING, 0]);
  await bench.reach(Phase.FAILED);
  assert.match(bench.status.message, /did not become ready: task \w+ is preparing/);
});

test('the errors of a lost node do not condemn the release', async (t) => {
  const bench = await CanaryBench.start(t);
  await bench.release('v2', Phase.MEASURING);
  const node = bench.nodeOf('v2');
  bench.silentNodes.add(node.id);
  bench.errorRate = 1;
  await bench.plane.during(node.powerOff());
  await bench.stack.until(() => bench.nodeOf('v2') !== node);
  bench.errorRate = 0;
  await bench.settle();
  assert.equal(bench.running, 'v2 v2');
});

test('missing reports never promote', async (t) => {
  const bench = await CanaryBench.start(t);
  bench.silentNodes.add('n1');
  await bench.release('v2', Phase.MEASURING);
  await bench.plane.run(400_000);
  assert.match(bench.status.message, /samples from n1 are missing/);
  await bench.reach(Phase.FAILED);
  assert.match(bench.status.message, /step 1 .*could not be measured/);
});

test('a new leader measures the step anew', async (t) => {
  const bench = await CanaryBench.start(t, { policy: 'steps=10,interval=30s' });
  await bench.release('v2', Phase.MEASURING);
  await bench.plane.run(28_000);
  await bench.plane.newLeader();
  assert.ok((await bench.reach(Phase.PROMOTED)) >= 30_000);
});

test('a volume of the new image stops the canary, and pins nothing', async (t) => {
  const bench = await CanaryBench.start(t);
  for (const { engine } of bench.plane.nodes) engine.images.v2 = { volumes: ['/data'] };
  await bench.release('v2', Phase.FAILED);
  assert.match(bench.status.message, /ended: .*volume at \/data/);
  assert.equal(
    bench.plane.store.view((tx) => tx.count('claim')),
    0,
  );
  await bench.release('v3', Phase.PROMOTED);
});

test('a refused rollback leaves only the stable version running', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.stack.update('web', (spec) => {
    const labels = { ...spec.annotations?.labels, 'swarm.routes': 'new.test:80,tls=off' };
    return {
      ...withContainer(spec, { image: 'v2' }),
      annotations: { ...spec.annotations!, labels },
    };
  });
  await bench.reach(Phase.MEASURING);
  await bench.plane.control.createService({
    spec: web({ route: 'web.test:80,tls=off', networks: [] }, 'rival').spec,
  });
  await bench.fail();
  await bench.scale(3);
  await bench.untilRunning('v1 v1 v1');
  assert.ok(isUpdatePaused(bench.service));
  await bench.release('v3', Phase.MEASURING);
  assert.equal(bench.running, 'v1 v1 v1 v3*');
});

for (let seed = 1; seed <= 12; seed++) {
  test(`no sequence of events runs an unpromoted version unmarked (seed ${seed})`, async (t) => {
    const bench = await CanaryBench.start(t, { policy: MANUAL, ...(seed % 2 && { route: '' }) });
    const { plane } = bench;
    const accepted = new Set(['v1']);
    const leaked = new Set<string>();
    plane.store.subscribe(() => {
      const { spec, canaryStatus } = bench.service;
      if (canaryStatus?.phase === Phase.PROMOTED || canaryStatus?.phase === Phase.SKIPPED)
        accepted.add(imageOf(spec?.task));
      for (const task of bench.tasks())
        if (!task.canary && !accepted.has(imageOf(task.spec))) leaked.add(imageOf(task.spec));
    });
    const events: ((amount: number, index: number) => unknown)[] = [
      (_, index) => bench.release(`r${index}`),
      (_, index) => activeCanary(bench.service) ?? bench.release(`r${index}`),
      (amount) => bench.scale(amount),
      (amount) => bench.label('amount', `${amount}`),
      (amount) => {
        bench.errorRate = amount === 0 ? 0.5 : 0;
      },
      (amount) => {
        const task = bench.tasks().filter(isRunning)[amount];
        if (task) plane.nodes.find(({ id }) => id === task.nodeId)?.engine.exit(task.id, 1);
      },
      () => activeCanary(bench.service) && bench.act('promote'),
      () => activeCanary(bench.service) && bench.rollBack(),
      () => bench.act('stop').then(() => bench.act('start')),
      () => plane.newLeader(),
    ];
    const draws = fc.tuple(
      fc.constantFrom(...events),
      fc.nat(4),
      fc.constantFrom(0, 100, 3_000, 8_000),
    );
    for (const [index, [event, amount, ms]] of fc
      .sample(draws, { seed, numRuns: 40, unbiased: true })
      .entries()) {
      await event(amount, index);
      await plane.run(ms);
    }
    await bench.scale(3);
    await bench.release('last');
    if (activeCanary(bench.service)) await bench.act('promote');
    await bench.untilRunning('last last last');
    await bench.settle();
    assert.deepEqual([...leaked], []);
  });
}
