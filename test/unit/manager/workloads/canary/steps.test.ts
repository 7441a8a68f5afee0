import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../../../proto/gen/swarm/canary.ts';
import { UpdateConfig_FailureAction as FailureAction } from '../../../../../proto/gen/swarm/types.ts';
import { countTasks } from '../../../../../swarmd/api/routes/services/counts.ts';
import { BIND, mount, NFS } from '../../stacks/models.ts';
import { CanaryBench, MANUAL, type WebInit, web } from './bench.ts';

test('a good release passes each step beside all old tasks', async (t) => {
  const bench = await CanaryBench.start(t, { replicas: 4 });
  assert.equal(bench.service.canaryStatus, undefined);
  const old = bench.ids();
  await bench.release('v2');
  assert.equal(bench.status.share, 0);
  await bench.stack.until(() => bench.status.share === 10);
  assert.equal(bench.running, 'v1 v1 v1 v1 v2*');
  assert.equal(bench.plane.store.view((tx) => countTasks(tx, bench.service)).RunningTasks, 4);
  const { meta } = bench.service;
  await bench.plane.run(8_000);
  assert.equal(bench.service.meta, meta, 'samples cause no write');
  assert.ok(bench.plane.samples.comparisons.get(bench.service.id)?.canary?.requests);
  await bench.stack.until(() => bench.status.share === 50);
  assert.equal(bench.running, 'v1 v1 v1 v1 v2* v2*');
  assert.deepEqual(bench.ids('v1'), old);
  await bench.settle();
  assert.equal(bench.running, 'v2 v2 v2 v2');
  assert.deepEqual(
    bench.status.results.map(({ verdict }) => verdict),
    [Verdict.PASSED, Verdict.PASSED],
  );
  assert.equal(bench.stack.images.length, 8);
  assert.equal(bench.plane.samples.comparisons.size, 0);
  await assert.rejects(bench.act('promote'), /no canary in progress/);
});

test('a bad release rolls back whatever the failure action, and restarts no old task', async (t) => {
  const bench = await CanaryBench.start(t, {
    spec: { update: { failureAction: FailureAction.CONTINUE } },
  });
  const old = bench.ids();
  await bench.release('v2');
  await bench.fail();
  assert.deepEqual(bench.ids(), old);
  assert.equal(bench.stack.image('web'), 'v1');
  assert.equal(bench.status.share, 0);
  assert.match(
    bench.service.updateStatus?.message ?? '',
    /^rollback completed: canary failed in step 1 .*new: .*old: /,
  );
});

test('crashes, drains and scaling keep each side on its version', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.MEASURING);
  const { id } = bench.status;
  bench.crash('v1');
  await bench.scale(3);
  await bench.label('team', 'shop');
  await bench.plane.run(3_000);
  const nodeId = bench.nodeOf('v2').id;
  await bench.plane.control.drainNode({ nodeId, moveVolumes: false });
  await bench.stack.until(() => bench.tasks().every((task) => task.nodeId !== nodeId));
  await bench.reach(Phase.AWAITING_PROMOTION);
  assert.equal(bench.running, 'v1 v1 v1 v2*');
  assert.equal(bench.status.id, id);
  const old = bench.ids('v1');
  await bench.fail();
  assert.deepEqual(bench.ids(), old);
});

test('a service that cannot run twice is refused with the reason', async (t) => {
  const bench = await CanaryBench.start(t);
  const submit = (init: WebInit) =>
    bench.stack.submit([web({ route: '', replicas: 1, ...init }, 'db')]);
  const ports = [{ targetPort: 80, publishedPort: 81, publishMode: 1 }];
  await assert.rejects(submit({ volume: 'data' }), /write to the pinned volume data/);
  await assert.rejects(submit({ volume: 'data', replicas: 2 }), /write to the local volume data/);
  await assert.rejects(submit({ mounts: [BIND] }), /pinned bind mount/);
  await assert.rejects(submit({ isJob: true }), /a job/);
  await assert.rejects(
    submit({ spec: { mode: { $case: 'global', global: {} } } }),
    /global service/,
  );
  await assert.rejects(submit({ spec: { endpoint: { ports } } }), /host mode/);
  await submit({ mounts: [NFS, mount('assets', { readonly: true })] });
});

test('tasks that the platform ends fail no canary', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  for (let count = 0; count < 4; count++) {
    const [id = ''] = bench.ids('v2');
    bench.nodeOf('v2').engine.exit(id, 255, 'runtime');
    await bench.stack.until(
      () =>
        (bench.ids('v2')[0] !== id && bench.running !== 'v1 v1') ||
        bench.status.phase === Phase.FAILED,
    );
    assert.equal(bench.status.phase, Phase.AWAITING_PROMOTION, bench.status.message);
  }
});

test('a canary that awaits promotion stops waiting once its lost task is replaced', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.AWAITING_PROMOTION);
  const { message } = bench.status;
  bench.nodeOf('v2').engine.exit(bench.ids('v2')[0] ?? '', 255, 'runtime');
  await bench.stack.until(() => bench.status.isWaiting === true);
  await bench.stack.until(() => bench.status.message === message);
  assert.equal(bench.status.isWaiting, false);
});
