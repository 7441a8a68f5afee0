import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ownedServices, totalUse } from '../../../../../manager/model/stack-limits/use.ts';
import type { StackLimitsSpec } from '../../../../../proto/gen/swarm/stack_limits.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../../proto/gen/swarm/types.ts';
import { StackBench } from '../bench.ts';
import { deployOf, service } from '../models.ts';
import { deployer, range, replicas, setLimits, specOf } from './fixture.ts';

const sized = (counts: Record<string, number>) =>
  Object.entries(counts).map(([key, count]) => service(key, { replicas: count }));

/** `peak`: the most replicas that any commit left in the stack. */
async function limited(t: TestContext, spec: StackLimitsSpec) {
  const bench = await StackBench.start(t);
  const { control, store } = bench.plane;
  await setLimits(control, 'app', spec);
  let peak = 0;
  store.subscribe(() => {
    peak = Math.max(
      peak,
      store.view((tx) => totalUse(tx, ownedServices(tx, 'app')).replicas),
    );
  });
  return { bench, control, peak: () => peak };
}

test('a deploy over the limit changes nothing, and its dry run is refused too', async (t) => {
  const { bench } = await limited(t, { replicas: 3 });
  for (const dryRun of [true, false]) {
    const deploy = bench.submit(sized({ a: 2, b: 2, c: 2 }), {
      password: 'x',
      options: { dryRun },
    });
    await assert.rejects(deploy, /limited to 3 replicas and uses 0 replicas: .* 6 replicas/);
  }
  assert.deepEqual(
    [bench.stack, bench.names('service'), bench.names('secret')],
    [undefined, [], []],
  );
});

for (const limit of [4, 1]) {
  test(`with 4 replicas and a limit of ${limit}, a stack shifts, renames and rolls back without growing`, async (t) => {
    const { bench, control, peak } = await limited(t, { replicas: 4 });
    await bench.deploy(sized({ a: 1, b: 3 }));
    await setLimits(control, 'app', { replicas: limit });
    await bench.deploy(sized({ a: 3, b: 1 }));
    assert.equal(await bench.state(), 'deployed 2');
    await assert.rejects(bench.submit(sized({ c: 3, b: 1 })), /needs 7 replicas/);
    await bench.deploy(sized({ c: 3, b: 1 }), { prune: true });
    assert.deepEqual(bench.names('service'), ['app_b', 'app_c']);
    await bench.rollback(1);
    assert.equal(await bench.state(), 'rolled-back 4');
    assert.equal(peak(), 4);
  });
}

test('a rollout whose order would exceed the limit is refused, as is a rollback over it', async (t) => {
  const { bench, control } = await limited(t, { replicas: 3 });
  await bench.deploy(sized({ db: 1, web: 2 }));
  const web = service('web', { replicas: 1, needs: { db: 'healthy' } });
  await assert.rejects(
    bench.submit([...sized({ db: 2 }), web]),
    /needs 4 replicas at service app_db/,
  );
  await bench.deploy([...sized({ db: 1 }), web]);
  await setLimits(control, 'app', { replicas: 2 });
  await assert.rejects(bench.rollback(), /limited to 2 replicas/);
});

test('a rollout does not get the headroom that a later request has taken', async (t) => {
  const { bench, control, peak } = await limited(t, { replicas: 3 });
  await bench.submit([
    service('done', { isJob: true }),
    service('web', { replicas: 2, needs: { done: 'completed' } }),
  ]);
  await control.createService({ spec: specOf('app_extra', replicas(2)) });
  await bench.settle();
  assert.match(await bench.state(), /^failed 1: .*limited to 3 replicas/);
  assert.equal(peak(), 3);
});

test("a pre-start step counts, and runs with its service's limits", async (t) => {
  const { bench } = await limited(t, { nanoCpus: 2e9 });
  const init = { preStart: ['done'], task: { resources: { limits: { nanoCpus: 1e9 } } } };
  await assert.rejects(bench.submit([service('web', { ...init, replicas: 2 })]), /needs 3 CPUs/);
  await bench.deploy([service('web', init)]);
  assert.equal(bench.service('web-pre-start-1')?.spec?.task?.resources?.limits?.nanoCpus, 1e9);
  await bench.deploy([service('site', init)], { prune: true });
  assert.equal(await bench.state(), 'deployed 2');
});

test('a renamed service keeps its port outside the range, and limits outlive the stack', async (t) => {
  const { bench, control } = await limited(t, range(80));
  await bench.deploy([service('web', { port: 80 })]);
  await setLimits(control, 'app', range(8000));
  await bench.deploy([service('site', { port: 80 })], { prune: true });
  assert.equal(await bench.state(), 'deployed 2');
  await bench.plane.during(control.removeStack({ name: 'app' }));
  await bench.until(() => !bench.stack);
  await assert.rejects(bench.submit([service('web', { port: 80 })]), /outside the port limit/);
});

test("a deployer's deploy does not get another stack's range", async (t) => {
  const { bench, control } = await limited(t, {});
  await setLimits(control, 'other', range(80));
  const deploy = control.deployStack(deployOf([service('web', { port: 80 })]), deployer('app'));
  await assert.rejects(bench.plane.during(deploy), /reserved for stack other/);
});

test('an update pauses if its automatic rollback no longer fits', async (t) => {
  const { bench, control, peak } = await limited(t, { replicas: 3 });
  await bench.deploy(sized({ web: 3 }));
  const update = { failureAction: FailureAction.ROLLBACK, monitor: { seconds: 5 } };
  await bench.update('web', () => specOf('app_web', { update, task: service('crash').spec?.task }));
  await control.createService({ spec: specOf('app_extra', replicas(2)) });
  const status = () => bench.service('web')?.updateStatus;
  await bench.until(() => status()?.state === UpdateState.PAUSED);
  assert.match(status()?.message ?? '', /previous spec is refused: stack app is limited/);
  assert.equal(peak(), 3);
});

test('a service can grow into what its pre-start step releases', async (t) => {
  const { bench } = await limited(t, { nanoCpus: 4e9 });
  const web = (count: number, nanoCpus: number) =>
    service('web', {
      replicas: count,
      preStart: ['done'],
      task: { resources: { limits: { nanoCpus } } },
    });
  await bench.deploy([web(1, 2e9)]);
  await bench.deploy([web(3, 1e9)]);
  assert.equal(await bench.state(), 'deployed 2');
});
