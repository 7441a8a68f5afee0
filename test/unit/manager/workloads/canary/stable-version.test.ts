import assert from 'node:assert/strict';
import { test } from 'node:test';
import { forkTasks } from '../../../../../manager/data/recovery/fork-tasks.ts';
import { imageOf } from '../../../../../manager/model/specs/specs.ts';
import { CanaryStatus_Phase as Phase } from '../../../../../proto/gen/swarm/canary.ts';
import { service } from '../../stacks/models.ts';
import { CanaryBench, MANUAL, web } from './bench.ts';

test("a recovered cluster keeps a canary's tasks apart from the stable ones", async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL, replicas: 1 });
  await bench.release('v2', Phase.MEASURING);
  bench.crash('v1');
  await bench.reach(Phase.AWAITING_PROMOTION);
  const tasks = forkTasks(bench.service, bench.tasks(), new Date(0));
  assert.deepEqual(tasks.map(({ spec, canary }) => [imageOf(spec), canary?.id]).sort(), [
    ['v1', undefined],
    ['v2', bench.status.id],
  ]);
});

test('a deploy of other services does not make an unjudged version the rollback target', async (t) => {
  const bench = await CanaryBench.start(t, { policy: MANUAL });
  await bench.release('v2', Phase.MEASURING);
  await bench.stack.deploy([service('worker')]);
  await bench.fail();
  bench.errorRate = 0.5;
  await bench.stack.deploy([service('worker'), web({ image: 'v3', policy: MANUAL })]);
  assert.equal(bench.running, 'v1 v1');
});
