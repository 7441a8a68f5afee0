import assert from 'node:assert/strict';
import { test } from 'node:test';
import { STACK_LABEL } from '../../../common/api/stacks/stack.ts';
import { TimeSlices } from '../../../common/async/time-slices.ts';
import { AUTOSCALE_LABEL } from '../../../common/workloads/policies/labels.ts';
import { isUpdatePaused } from '../../../manager/model/releases/facts.ts';
import { filesIn } from '../../../manager/model/specs/specs.ts';
import { stackMembers } from '../../../manager/stacks/members.ts';
import { CanaryStatus_Phase as Phase } from '../../../proto/gen/swarm/canary.ts';
import { SetStackLimitsRequest } from '../../../proto/gen/swarm/stack_limits.ts';
import { service } from '../../unit/manager/stacks/models.ts';
import { CanaryBench, MANUAL, web } from '../../unit/manager/workloads/canary/bench.ts';

test('a failed canary rolls the whole stack back, with its figures in the history', async (t) => {
  const bench = await CanaryBench.start(t);
  const model = (image: string) => [
    web({ image, preStart: [`done-${image}`] }),
    web({ image, policy: MANUAL }, 'api'),
    service('db', { image }),
    service('ui', { image: `ui-${image}`, needs: { web: 'started' } }),
  ];
  await bench.stack.deploy(model('v1'));
  const old = bench.ids();
  bench.errorRate = 0.5;
  await bench.stack.deploy(model('v2'));
  assert.deepEqual(
    ['web', 'api', 'db'].map((key) => bench.stack.image(key)),
    ['v1', 'v1', 'v1'],
  );
  assert.match(await bench.stack.state(), /^rolled.back/);
  assert.match(bench.stack.stack?.revisions.at(-2)?.message ?? '', /canary failed.*new: .*old: /);
  assert.equal(bench.stack.service('api')?.canaryStatus?.phase, Phase.CANCELLED);
  assert.equal(bench.status.phase, Phase.FAILED);
  assert.ok(bench.stack.images.includes('done-v2') && !bench.stack.images.includes('ui-v2'));
  assert.deepEqual(bench.ids(), old);
});

test('a deploy waits for a manual canary beyond its timeout, and scales down only then', async (t) => {
  const bench = await CanaryBench.start(t, { policy: '', replicas: 4 });
  await bench.stack.submit([web({ image: 'v2', policy: MANUAL, replicas: 1 })], {
    options: { timeoutSeconds: 20 },
  });
  await bench.plane.run(120_000);
  assert.equal(bench.running, 'v1 v1 v1 v1 v2*');
  const ids = bench.ids('v2');
  await bench.act('promote');
  await bench.stack.settle();
  assert.equal(await bench.stack.state(), 'deployed 2');
  assert.deepEqual(bench.ids(), ids);
});

test('stack start and run wait for the stable version, and not for a promotion', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  await bench.act('stop');
  await bench.untilRunning('');
  await bench.act('start');
  await bench.plane.run(60_000);
  const { store, clock } = bench.plane;
  const steps = store.view((tx) => stackMembers(tx, 'app', clock.now()));
  const [member] = await new TimeSlices({ clock }, 'test').run(steps);
  assert.deepEqual(
    [member?.State, member?.Started, member?.UpToDate, member?.CanaryID],
    ['ready', true, 2, bench.status.id],
  );
});

for (const replicas of [2, 3]) {
  test(`a deploy of the canary's version with ${replicas} replicas adopts it`, async (t) => {
    const bench = await CanaryBench.start(t, { policy: MANUAL });
    await bench.release('v2', Phase.MEASURING);
    const { id } = bench.status;
    await bench.stack.submit([web({ image: 'v2', policy: MANUAL, replicas })]);
    await bench.reach(Phase.AWAITING_PROMOTION);
    assert.deepEqual([bench.status.id, bench.ids('v1').length], [id, replicas]);
    await bench.fail();
    await bench.stack.settle();
    assert.match(await bench.stack.state(), /^rolled.back.*canary failed/);
  });
}

test('the stable version keeps its secrets, networks and ports', async (t) => {
  const bench = await CanaryBench.start(
    t,
    { secret: 'app_password', port: 8080 },
    { password: 'one' },
  );
  const { endpoint, spec } = bench.service;
  await bench.stack.submit([
    web({ image: 'v2', policy: MANUAL, networks: [], route: 'web.test:81,tls=off' }),
  ]);
  await bench.reach(Phase.MEASURING);
  bench.crash('v1');
  await bench.reach(Phase.AWAITING_PROMOTION);
  assert.equal(bench.running, 'v1 v1 v2*');
  for (const task of bench.tasks('v1'))
    assert.deepEqual([task.spec, task.endpoint, task.networks.length], [spec?.task, endpoint, 2]);
  assert.equal(bench.service.routeClaims?.claims[0]?.previousPort, 80);
  const { control } = bench.plane;
  await assert.rejects(
    control.removeSecret({ id: filesIn(spec?.task).secrets[0]?.secretId ?? '' }),
    /in use/,
  );
  await assert.rejects(
    control.createService({ spec: service('rival', { port: 8080 }).spec }),
    /already in use/,
  );
  const old = bench.ids('v1');
  await bench.fail();
  await bench.stack.settle();
  assert.deepEqual([bench.service.endpoint, bench.ids()], [endpoint, old]);
});

test('a port passes to another service after the promotion', async (t) => {
  const bench = await CanaryBench.start(t, { port: 8080 });
  await bench.stack.deploy([web({ image: 'v2' }), service('api', { port: 8080 })]);
  assert.equal(await bench.stack.state(), 'deployed 2');
  assert.equal(bench.status.phase, Phase.PROMOTED);
});

test('a rejected canary, or one that outlasts the timeout while starting, undoes its deploy', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  const old = bench.ids();
  await bench.stack.submit([web({ image: 'v2', policy: MANUAL })]);
  await bench.reach(Phase.AWAITING_PROMOTION);
  await bench.rollBack();
  await bench.stack.settle();
  assert.match(await bench.stack.state(), /^rolled.back.*canary cancelled/);
  const task = { placement: { constraints: ['node.id==none'] } };
  await bench.stack.deploy([web({ task })], { options: { timeoutSeconds: 10 } });
  assert.match(await bench.stack.state(), /^rolled.back.*timed out/);
  assert.deepEqual(bench.ids(), old);
});

test('a rename has no canary', async (t) => {
  const bench = await CanaryBench.start(t);
  await bench.stack.deploy([web({ image: 'v2', route: 'web.test:80,tls=off' }, 'shop')], {
    prune: true,
  });
  assert.equal(await bench.stack.state(), 'deployed 2');
  assert.equal(bench.stack.service('shop')?.canaryStatus, undefined);
});

test('stack limits count the larger version', async (t) => {
  const bench = await CanaryBench.start(t, { task: { resources: { limits: { nanoCpus: 1e9 } } } });
  await bench.plane.control.setStackLimits(
    SetStackLimitsRequest.fromPartial({ stack: 'app', spec: { nanoCpus: 5e9 } }),
  );
  await bench.stack.submit([
    web({ policy: MANUAL, task: { resources: { limits: { nanoCpus: 1e8 } } } }),
  ]);
  await bench.reach(Phase.MEASURING);
  await bench.scale(3);
  await assert.rejects(bench.scale(4), /needs 6 CPUs/);
  await bench.fail();
  assert.equal(isUpdatePaused(bench.service), false);
});

test("stack limits reserve a canary's extra tasks", async (t) => {
  const cpus = (count: number) => ({ resources: { limits: { nanoCpus: count * 1e9 } } });
  const bench = await CanaryBench.start(t, { policy: '', task: cpus(1) });
  await bench.plane.control.setStackLimits(
    SetStackLimitsRequest.fromPartial({ stack: 'app', spec: { nanoCpus: 3e9 } }),
  );
  const submit = (count: number) =>
    bench.stack.submit([web({ image: 'v2', policy: 'steps=0,manual', task: cpus(count) })]);
  await assert.rejects(submit(1), /needs 4 CPUs/);
  await assert.rejects(submit(0.75), /canary of app_web needs 3.5 CPUs/);
  await submit(0.5);
  await bench.reach(Phase.MEASURING);
  const { spec } = service('api', {
    task: cpus(0.5),
    spec: { annotations: { name: 'app_api', labels: { [STACK_LABEL]: 'app' } } },
  });
  await assert.rejects(bench.plane.control.createService({ spec }), /needs 3.5 CPUs/);
});

test('the autoscaler leaves a canary its part of the limits', async (t) => {
  const bench = await CanaryBench.start(t, { labels: { [AUTOSCALE_LABEL]: 'min=2,max=20,rps=5' } });
  await bench.plane.control.setStackLimits(
    SetStackLimitsRequest.fromPartial({ stack: 'app', spec: { replicas: 6 } }),
  );
  await bench.stack.until(() => bench.service.autoscaleStatus?.limit?.cause === 'stack-limit');
  await bench.release('v2');
  await bench.untilRunning('v1 v1 v1 v1 v2* v2*');
});

for (const [image, state] of [
  ['v1', 'rolled-back'],
  ['v3', 'failed'],
] as const) {
  test(`a deploy whose canary is replaced by an update to ${image} ends as ${state}`, async (t) => {
    const bench = await CanaryBench.start(t);
    await bench.stack.submit([web({ image: 'v2' })]);
    await bench.reach(Phase.MEASURING);
    await bench.release(image);
    await bench.stack.settle();
    assert.match(await bench.stack.state(), new RegExp(`^${state} .*replaced its canary`));
    await bench.untilRunning(`${image} ${image}`);
  });
}

test('an unjudged autoscale range does not resize the stable version', async (t) => {
  const range = (text: string) => ({ policy: MANUAL, labels: { [AUTOSCALE_LABEL]: text } });
  const bench = await CanaryBench.start(t, { ...range('min=1,max=9,rps=40'), replicas: 4 });
  const old = bench.ids();
  for (const [text, reject] of [
    ['min=1,max=2', () => bench.fail()],
    ['min=8,max=9', () => bench.rollBack()],
    ['min=1,max=2', () => bench.stack.rollback()],
  ] as const) {
    await bench.stack.submit([web({ image: 'v2', ...range(text) })]);
    await bench.reach(Phase.MEASURING);
    assert.deepEqual(bench.ids('v1'), old);
    await reject();
    await bench.stack.settle();
    assert.deepEqual(bench.ids(), old);
  }
  await bench.stack.submit([web({ image: 'v2', ...range('min=1,max=6,rps=5') })]);
  await bench.untilRunning('v1 v1 v1 v1 v1 v1 v2*');
});
