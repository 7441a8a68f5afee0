import assert from 'node:assert/strict';
import { test } from 'node:test';
import { CANARY_LABEL } from '../../../../../common/workloads/policies/labels.ts';
import { isUpdatePaused } from '../../../../../manager/model/releases/facts.ts';
import { routesOfHost } from '../../../../../manager/model/routes/hosts.ts';
import { routeStatus } from '../../../../../manager/model/routes/status.ts';
import { activeCanary } from '../../../../../manager/model/services/canary.ts';
import { imageOf, withContainer } from '../../../../../manager/model/specs/specs.ts';
import { isRunning } from '../../../../../manager/model/tasks/tasks.ts';
import {
  UpdateConfig_FailureAction as FailureAction,
  TaskState,
} from '../../../../../proto/gen/swarm/types.ts';
import { setLimits } from '../../stacks/limits/fixture.ts';
import { service } from '../../stacks/models.ts';
import { loadedStack, web } from './fixture.ts';

const SCALES = 'max=6,rps=10,down-delay=10s';
const SLEEPS = 'min=0,max=1,idle=10s';
const ROLLS_BACK = { spec: { update: { parallelism: 1, failureAction: FailureAction.ROLLBACK } } };

test('stores only decisions and limits, and a new leader waits before it scales down', async (t) => {
  const { plane, stored, after } = await loadedStack(t, web(SCALES));
  assert.equal(await after(24, { rps: 100 }), 6);
  const { autoscaleStatus: status, previousSpec, id } = stored();
  assert.equal(status?.decisions[0]?.reason, 'rps 100 per replica (target 10) needs 10');
  assert.deepEqual([status.limit?.cause, previousSpec], ['max', undefined]);
  const index = plane.store.appliedIndex;
  await after(20, { rps: 120 });
  assert.equal(plane.store.appliedIndex, index);
  assert.equal(plane.samples.demands.get(id)?.[0]?.value, 20);
  await after(14, { rps: 0 });
  await plane.newLeader();
  assert.equal(await after(14), 6);
  assert.equal(await after(10), 1);
  assert.equal(stored().autoscaleStatus?.limit, undefined);
});

test('deploys and rollbacks keep the count, which is no drift', async (t) => {
  const init = { replicas: 2, ...ROLLS_BACK };
  const { bench, stored, after } = await loadedStack(t, web(SCALES, init));
  assert.equal(await after(10, { rps: 30 }), 3);
  assert.deepEqual(await bench.deploy([web(SCALES, init)]), []);
  await bench.deploy([web(SCALES, { ...init, image: 'web:2' })]);
  await bench.rollback();
  assert.deepEqual([await after(0), stored().autoscaleStatus?.decisions.length], [3, 1]);
  await bench.update('web', (spec) =>
    withContainer(
      { ...spec, update: { ...spec.update!, monitor: { seconds: 60, nanos: 0 } } },
      { image: 'crash' },
    ),
  );
  assert.equal(await after(12, { rps: 50 }), 5);
  // Only now do its containers exit.
  await bench.until(() => bench.image('web') === 'web');
  assert.equal(await after(0), 5);
});

test('a paused update stays paused, grows with the old version, and does not shrink', async (t) => {
  const { bench, stored, tasks, after } = await loadedStack(
    t,
    web(SCALES, { replicas: 2, spec: { update: { parallelism: 1, delay: { seconds: 5 } } } }),
  );
  await bench.update('web', (spec) => withContainer(spec, { image: 'crash' }));
  await bench.until(() => isUpdatePaused(stored()));
  assert.equal(await after(12, { rps: 40 }), 4);
  const added = tasks().filter(({ slot }) => slot > 2);
  assert.deepEqual(
    added.map(({ spec }) => imageOf(spec)),
    ['web', 'web'],
  );
  assert.equal(await after(30, { rps: 0 }), 4);
  assert(isUpdatePaused(stored()));
});

test('a canary wakes its service and scales up, and its rollback respects the old max', async (t) => {
  const canary = { [CANARY_LABEL]: 'steps=0,manual' };
  const policy = (max: number) => `min=0,max=${max},rps=10,idle=5s`;
  const { bench, plane, stored, tasks, after } = await loadedStack(t, web(policy(2), {}, canary));
  assert.equal(await after(12), 0);
  await bench.update('web', (spec) => {
    const labels = { ...spec.annotations?.labels, ...web(policy(4)).spec?.annotations?.labels };
    return withContainer(
      { ...spec, annotations: { ...spec.annotations!, labels } },
      { image: 'new' },
    );
  });
  assert.equal(await after(12), 1);
  assert.equal(await after(12, { rps: 40 }), 4);
  const running = () => tasks().filter(isRunning);
  assert.equal(running().filter(({ spec }) => imageOf(spec) === 'web').length, 4);
  await bench.until(() => {
    for (const { id, nodeId } of running().filter((task) => task.canary))
      plane.nodes.find((node) => node.id === nodeId)?.engine.exit(id, 1);
    return !activeCanary(stored());
  });
  assert.deepEqual([await after(0), bench.image('web')], [2, 'web']);
});

test('replicas without a node stop the growth, and fail no deploy', async (t) => {
  const task = { placement: { maxReplicas: 1 } };
  const { bench, stored, after } = await loadedStack(t, web(SCALES, { task }));
  assert.equal(await after(10, { rps: 30 }), 3);
  assert.equal(await after(14, { rps: 60 }), 3);
  assert.equal(stored().autoscaleStatus?.limit?.cause, 'unschedulable');
  await bench.deploy([web(SCALES, { task, image: 'web:2' })]);
  assert.match(await bench.state(), /^\w+ 2$/);
  assert.equal(await after(30, { rps: 0 }), 1);
});

test("leaves a rollout its part of the stack's limits", async (t) => {
  const { bench, plane, stored, after } = await loadedStack(t, web(SCALES));
  await setLimits(plane.control, 'app', { replicas: 5 });
  const later = service('later', { replicas: 2, needs: { job: 'completed' } });
  await bench.submit([web(SCALES), service('job', { isJob: true }), later]);
  assert.equal(await after(24, { rps: 60 }), 2);
  assert.equal(stored().autoscaleStatus?.limit?.cause, 'stack-limit');
});

test('sleeps only when it is known to be idle, and is healthy then', async (t) => {
  const { bench, plane, after } = await loadedStack(t, web(SLEEPS));
  assert.equal(await after(20, { open: 1 }), 1);
  assert.equal(await after(20, { open: 0, hasDirectTraffic: true }), 1);
  assert.equal(await after(20, { hasDirectTraffic: undefined }), 1);
  assert.equal(await after(20, { hasDirectTraffic: false, silent: 'n2' }), 1);
  assert.equal(await after(16, { silent: '' }), 0);
  const route = plane.store.view((tx) =>
    routeStatus(tx, routesOfHost(tx, 'web.test')[0]!, new Date()),
  );
  assert.equal(route.State, 'serving');
  const client = service('client', { needs: { web: 'healthy' } });
  assert.deepEqual(await bench.deploy([web(SLEEPS), client]), ['create app_client']);
  assert.deepEqual([await after(0), bench.images.at(-1)], [0, 'client']);
});

test('wakes at once at its data, after the last writer has stopped, unless it is stopped', async (t) => {
  const { plane, stored, tasks, replicas, after, hold } = await loadedStack(
    t,
    web(SLEEPS, { volume: 'db' }),
  );
  const [first] = tasks();
  let writers = 0;
  const unsubscribe = plane.store.subscribe(() => {
    if (replicas() === 0 && tasks()[0]?.desiredState === TaskState.REMOVE) hold();
    const live = tasks().filter(
      (task) => isRunning(task) || task.desiredState === TaskState.RUNNING,
    );
    writers = Math.max(writers, live.length);
  });
  assert.equal(await after(18), 1);
  unsubscribe();
  const [second] = tasks().filter(isRunning);
  assert.notEqual(second?.id, first?.id);
  assert.deepEqual([second?.nodeId, writers], [first?.nodeId, 1]);
  assert.equal(await after(14), 0);
  await plane.control.stopService({ serviceId: stored().id });
  await after(4, { rps: 5 });
  assert.deepEqual(tasks().filter(isRunning), []);
});

test('a bad release of a sleeping service is rolled back', async (t) => {
  const { bench, after } = await loadedStack(t, web(SLEEPS, ROLLS_BACK));
  assert.equal(await after(16), 0);
  await bench.update('web', (spec) => withContainer(spec, { image: 'crash' }));
  await bench.until(() => bench.image('web') === 'web');
  assert.equal(await after(0), 1);
});
