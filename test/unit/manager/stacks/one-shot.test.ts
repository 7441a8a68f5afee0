import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
import { diagnose } from '../../../../manager/health/findings/diagnose.ts';
import { isCompletedOwner } from '../../../../manager/model/services/completed.ts';
import { restartOf } from '../../../../manager/model/tasks/restart-policy.ts';
import { isRunnable } from '../../../../manager/model/tasks/tasks.ts';
import { RestartPolicy_RestartCondition as Condition } from '../../../../proto/gen/swarm/specs.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  UpdateConfig_UpdateOrder as Order,
  UpdateStatus_UpdateState as UpdateState,
} from '../../../../proto/gen/swarm/types.ts';
import { StackBench } from './bench.ts';
import { service } from './models.ts';

/** The image `exit-CODE-MS` exits after that time, and any other keeps running. */
async function start(t: TestContext, order: Order, routes = '') {
  const bench = await StackBench.start(t, 1);
  const { clock, nodes, store } = bench.plane;
  const runs: Condition[] = [];
  const images: string[] = [];
  for (const { engine } of nodes) {
    engine.onStart = ({ taskId, config }) => {
      runs.push(restartOf(store.view((tx) => tx.get('task', taskId))?.spec?.restart).condition);
      images.push(config.Image ?? '');
      const [, code, ms] = /exit-(\d+)-(\d+)/.exec(config.Image ?? '') ?? [];
      const exit = () => {
        if (engine.ofTask(taskId)?.state.status === 'running') engine.exit(taskId, Number(code));
      };
      if (ms === '0') exit();
      else if (ms) clock.setTimer(Number(ms), exit);
    };
  }
  const model = (image: string, condition: Condition) =>
    service('once', {
      image,
      task: { restart: { condition, delay: { seconds: 1 } } },
      spec: {
        annotations: { name: 'app_once', labels: routes ? { [ROUTES_LABEL]: routes } : {} },
        update: {
          parallelism: 1,
          failureAction: FailureAction.ROLLBACK,
          order,
          monitor: { seconds: 5 },
        },
      },
    });
  const outcome = async (condition: Condition) => {
    await bench.plane.run(10_000);
    return {
      update: UpdateState[bench.service('once')?.updateStatus?.state ?? 0],
      runs: runs.splice(0).filter((one) => one === condition).length,
      runnable: store.view((tx) => [...tx.all('task')].filter(isRunnable).length),
    };
  };
  const runsOf = (image: string) => images.filter((one) => one.includes(image)).length;
  return { bench, model, outcome, runsOf };
}

const RAN_ONCE = { update: 'COMPLETED', runs: 1, runnable: 0 };
const MOMENTS_MS = [150, 700, 1_500];

for (const order of [Order.START_FIRST, Order.STOP_FIRST]) {
  for (const [from, to, condition, routes] of [
    ['exit-0-0', 'exit-0-0', Condition.NONE, ''],
    ['exit-0-0', 'exit-0-0', Condition.NONE, 'a.test:80,tls=off'],
    ['exit-0-300', 'exit-0-300', Condition.ON_FAILURE, ''],
    ['exit-1-300', 'exit-0-0', Condition.NONE, ''],
  ] as const) {
    test(`${Order[order]}: ${to} with ${Condition[condition]} ends a restart loop of ${from} at any moment ${routes}`, async (t) => {
      for (const ms of MOMENTS_MS) {
        const { bench, model, outcome } = await start(t, order, routes);
        await bench.submit([model(from, Condition.ANY)]);
        await bench.plane.run(ms);
        await bench.deploy([model(to, condition)], { force: true });
        assert.deepEqual(
          { ms, state: await bench.state(), ...(await outcome(condition)) },
          { ms, state: 'deployed 2', ...RAN_ONCE },
        );
      }
    });
  }

  test(`${Order[order]}: a service update ends a restart loop, and each later release runs once`, async (t) => {
    const { bench, model, outcome } = await start(t, order);
    await bench.deploy([model('exit-0-0', Condition.ANY)]);
    const restart = model('', Condition.NONE).spec?.task?.restart;
    for (const change of [{ restart }, { forceUpdate: 1 }]) {
      await bench.update('once', (spec) => ({
        ...spec,
        task: spec.task && { ...spec.task, ...change },
      }));
      assert.deepEqual(await outcome(Condition.NONE), RAN_ONCE);
    }
    await bench.deploy([model('exit-0-300', Condition.ON_FAILURE)]);
    assert.deepEqual(await outcome(Condition.ON_FAILURE), RAN_ONCE);
  });

  test(`${Order[order]}: an exit with 0 never replaces a server, unless the update declares a one-shot service`, async (t) => {
    const { bench, model, outcome } = await start(t, order);
    await bench.deploy([model('server', Condition.ANY)]);
    for (const _attempt of [1, 2]) {
      await bench.deploy([model('exit-0-0', Condition.ON_FAILURE)]);
      assert.deepEqual(await outcome(Condition.ON_FAILURE), {
        update: 'ROLLBACK_COMPLETED',
        runs: 1,
        runnable: 1,
      });
    }
    await bench.deploy([model('exit-0-0', Condition.NONE)]);
    assert.deepEqual(await outcome(Condition.NONE), RAN_ONCE);
  });

  test(`${Order[order]}: a one-shot task that still runs is replaced by one that completes, unless it has a route`, async (t) => {
    for (const routes of ['', 'a.test:80,tls=off']) {
      const { bench, model } = await start(t, order, routes);
      await bench.deploy([model('slow', Condition.NONE)]);
      await bench.deploy([model('exit-0-0', Condition.NONE)]);
      assert.match(await bench.state(), routes ? /^failed 2/ : /^deployed 2/);
    }
  });

  for (const condition of [Condition.NONE, Condition.ON_FAILURE]) {
    test(`${Order[order]}: no automatic rollback reruns work that completed under ${Condition[condition]}`, async (t) => {
      const { bench, model, runsOf } = await start(t, order);
      await bench.deploy([model('exit-0-100', condition)]);
      // More attempts than the task history holds.
      for (let attempt = 1; attempt <= 7; attempt++) {
        await bench.deploy([model('exit-1-100', condition)], { rollbackOnFailure: attempt === 7 });
        await bench.plane.run(3_000);
        assert.match(await bench.state(), /^(failed|rolled-back) /);
        assert.equal(runsOf('exit-0-100'), 1);
        assert.ok(runsOf('exit-1-100') >= attempt);
      }
      await bench.deploy([model('exit-0-200', condition)]);
      assert.match(await bench.state(), /^deployed/);
      assert.deepEqual([runsOf('exit-0-100'), runsOf('exit-0-200')], [1, 1]);
    });
  }
}

test('the automatic rollback for another service spares completed work, and a requested one does not', async (t) => {
  const { bench, model, runsOf } = await start(t, Order.STOP_FIRST);
  const web = (image: string) => service('web', { image, needs: { once: 'completed' } });
  await bench.deploy([model('exit-0-100', Condition.NONE), web('web')]);
  await bench.deploy([model('exit-0-200', Condition.NONE), web('exit-1-0')], {
    rollbackOnFailure: true,
  });
  assert.deepEqual([bench.image('web'), runsOf('exit-0-100')], ['web', 1]);
  await bench.rollback(1);
  assert.equal(runsOf('exit-0-100'), 2);
});

for (const first of ['exit-1-10000', 'exit-0-10000']) {
  test(`after ${first}, a deploy waits a bounded time for the next task to end`, async (t) => {
    const { bench, model } = await start(t, Order.STOP_FIRST);
    await bench.deploy([model(first, Condition.NONE)]);
    await bench.plane.run(10_000);
    await bench.deploy([model('exit-1-10000', Condition.NONE)]);
    assert.match(await bench.state(), /^failed 2: .*exit \(1\)/);
    await bench.submit([model('server', Condition.NONE)]);
    const began = bench.plane.clock.now();
    await bench.settle();
    assert.equal(await bench.state(), 'deployed 3');
    assert.ok(bench.plane.clock.now() - began < 30_000);
  });
}

const job = (image: string) => [service('assets', { image, isJob: true })];

for (const second of ['done-2', 'crash']) {
  test(`a rollback from the job ${second} warns that it runs nothing, and the next deploy runs it`, async (t) => {
    const bench = await StackBench.start(t, 1);
    const { plane } = bench;
    await bench.deploy(job('done-1'));
    await bench.deploy(job(second));
    const { warnings } = await plane.during(plane.control.rollbackStack({ name: 'app' }));
    await bench.settle();
    const raft = { members: [], hasLeader: true };
    const { findings } = await diagnose(
      { clock: plane.clock, view: (read) => plane.store.view(read), raft },
      { type: 'stack', name: 'app' },
    );
    assert.deepEqual(
      findings.filter(({ severity }) => severity !== 'info'),
      [],
    );
    assert.equal((await bench.status())?.Services[0]?.State, 'ready');
    assert.deepEqual(await bench.deploy(job('done-1')), ['update app_assets (restarts)']);
    assert.deepEqual(await bench.deploy(job('done-1')), []);
    assert.deepEqual(bench.images, ['done-1', second, 'done-1']);
    assert.match(warnings.join(), /does not run.*"swarmctl job run app_assets"/);
  });
}

test('an operation on its volume neither stops nor starts a completed job', async (t) => {
  const bench = await StackBench.start(t, 1);
  await bench.deploy(job('done'));
  assert.ok(
    bench.plane.store.view((tx) => isCompletedOwner(tx, { service: 'app_assets', slot: 0 })),
  );
});

for (const [name, condition, init, exitCode, stoppedByUser] of [
  ['a stopped server under on-failure', Condition.ON_FAILURE, {}, 0, true],
  ['a stopped server under none', Condition.NONE, {}, 0, true],
  ['a killed server', Condition.NONE, {}, 137, true],
  ['a stopped job', Condition.ANY, { isJob: true }, 0, true],
  ['a published server that exits with 0', Condition.ON_FAILURE, { port: 8080 }, 0, false],
] as const) {
  test(`${name} is an error, until a start, restart or deploy runs it again`, async (t) => {
    const bench = await StackBench.start(t, 1);
    const { plane } = bench;
    const { engine } = plane.nodes[0]!;
    const model = [service('web', { ...init, task: { restart: { condition } } })];
    const running = () =>
      [...engine.containers.values()].find(({ state }) => state.status === 'running');
    await bench.submit(model);
    await bench.until(() => running() !== undefined);
    const serviceId = bench.service('web')!.id;
    for (const recover of [
      () => plane.during(plane.control.startService({ serviceId })),
      () => plane.during(plane.control.restartService({ serviceId })),
      () => bench.submit(model),
    ]) {
      await plane.run(stoppedByUser ? 30_000 : 70_000);
      running()!.stoppedByUser = stoppedByUser;
      engine.exit(running()!.taskId, exitCode);
      await plane.run(10_000);
      assert.equal(running(), undefined);
      const raft = { members: [], hasLeader: true };
      const { findings } = await diagnose(
        { clock: plane.clock, view: (read) => plane.store.view(read), raft },
        { type: 'stack', name: 'app' },
      );
      const error = findings.find(({ severity, task }) => task && severity === 'error');
      assert.equal(error?.kind, 'isJob' in init ? 'job-failed' : 'restarts-exhausted');
      assert.equal(error.details.join().includes('stopped its container'), stoppedByUser);
      await recover();
      await bench.until(() => running() !== undefined);
    }
    if ('isJob' in init) engine.exit(running()!.taskId, 0);
    await plane.run(20_000);
    assert.match(await bench.state(), /^deployed/);
  });
}
