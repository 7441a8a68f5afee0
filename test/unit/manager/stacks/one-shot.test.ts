import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { ROUTES_LABEL } from '../../../../common/edge/routes/route.ts';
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
  for (const { engine } of nodes) {
    engine.onStart = ({ taskId, config }) => {
      runs.push(restartOf(store.view((tx) => tx.get('task', taskId))?.spec?.restart).condition);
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
  return { bench, model, outcome };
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
}
