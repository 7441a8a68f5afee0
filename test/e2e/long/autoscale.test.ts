// @covers manager/workloads/autoscale worker/agent/samples

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, Lab, noLab } from '../lab.ts';
import { LoadedService } from '../load/loaded-service.ts';

let lab: Lab;

async function decisionsOf(service: LoadedService) {
  return (await service.inspect()).AutoscaleStatus?.Decisions ?? assert.fail('not autoscaled');
}

function runsAtLeast(service: LoadedService, tasks: number): Promise<void> {
  return converges(async () => assert.ok((await service.runningTasks()).length >= tasks));
}

/** Keeps the rate until `count` requests have succeeded, and none has failed. */
async function serve(service: LoadedService, rps: number, count: number): Promise<void> {
  assert.deepEqual((await service.setRate(rps)).failures, []);
  const failures: string[] = [];
  let served = 0;
  await converges(async () => {
    const tally = await service.setRate(rps);
    failures.push(...tally.failures);
    served += tally.requests;
    assert.ok(served >= count);
  });
  assert.deepEqual(failures, []);
}

async function commitIndex(): Promise<string> {
  const curl = 'curl -sS --unix-socket /run/swarm/swarmd.sock http://d/metrics';
  const metrics = await lab.exec(lab.manager, ...curl.split(' '));
  return /^swarm_raft_commit_index (\d+)/m.exec(metrics)?.[1] ?? assert.fail(metrics);
}

describe('autoscaling under load', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 3, workers: 0 });
  });
  after(() => lab?.down());

  test('replicas follow a tenfold step, stay through a failover, and go without a loss', async (t) => {
    const service = new LoadedService(t, lab, 'shop');
    await service.create('--autoscale min=1,max=10,rps=25,down-delay=20s');
    await serve(service, 11, 60);
    assert.deepEqual(await decisionsOf(service), []);
    const start = performance.now();
    await service.setRate(115);
    await runsAtLeast(service, 5);
    t.diagnostic(`5 replicas after ${Math.round(performance.now() - start)} ms`);

    await serve(service, 115, 1200);
    const index = await commitIndex();
    await serve(service, 115, 1200);
    assert.equal(await commitIndex(), index);
    await service.failOver();
    await serve(service, 115, 3000);
    assert.deepEqual(
      (await decisionsOf(service)).filter(({ From, To }) => To < From && To < 5),
      [],
    );

    await serve(service, 11, 1);
    await service.runs(1);
    assert.deepEqual((await service.setRate(0)).failures, []);
    t.diagnostic((await decisionsOf(service)).map(({ To }) => To).join(' '));
  });

  for (const [metric, flags] of [
    ['cpu', '-e CPU_MS=5 --reserve-cpu 0.1 --autoscale min=1,max=3,cpu=70'],
    ['concurrency', '-e DELAY_MS=500 --autoscale min=1,max=3,concurrency=5'],
  ] as const) {
    test(`${metric} adds replicas, and an update keeps them`, async (t) => {
      const service = new LoadedService(t, lab, metric);
      await service.create(flags);
      const start = performance.now();
      await service.setRate(40);
      await service.runs(3);
      t.diagnostic(`3 replicas after ${Math.round(performance.now() - start)} ms`);
      assert.equal((await decisionsOf(service))[0]?.Demands[0]?.Metric, metric);
      assert.deepEqual((await service.setRate(0)).failures, []);
      await service.run('service update --update-parallelism 0 --env-add VERSION=2');
      await service.runs(3);
    });
  }
});
