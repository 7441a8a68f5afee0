// @covers manager/workloads/canary netdriver/proxy netdriver/ingress

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { Lab, noLab } from '../lab.ts';
import { LoadedService } from '../load/loaded-service.ts';

let lab: Lab;

describe('the end of a canary loses no request', { skip: noLab }, () => {
  before(async () => {
    lab = await Lab.up({ managers: 1, workers: 1 });
  });
  after(() => lab?.down());

  test('one stop-first replica, through a route and a published port', async (t) => {
    const service = new LoadedService(t, lab, 'single');
    await service.create('-p 8080:8000 --update-order stop-first --canary steps=10,interval=5s');
    await service.setRate(30);
    let isDone = false;
    const update = service
      .run('service update --env-add VERSION=2')
      .then(() => service.runs(1))
      .finally(() => {
        isDone = true;
      });
    while (!isDone) assert.match(await lab.http(lab.manager, 8080), /^[12] /);
    await update;
    const { requests, failures } = await service.setRate(0);
    t.diagnostic(`${requests} routed requests`);
    assert.deepEqual(failures, []);
    assert.deepEqual(await service.versions(10), ['2']);
  });

  test('a wrong route port and a failing health check roll back', async (t) => {
    const service = new LoadedService(t, lab, 'broken');
    await service.create(
      '--restart-delay 1s --label swarm.update.listen-timeout=8s --canary steps=50',
    );
    const tasks = await service.runningTasks();
    await service.setRate(30);
    for (const [flags, reason] of [
      ['--route-add broken.test:8001,tls=off', /8001/],
      ['--health-cmd false --health-interval 1s --health-retries 1', /unhealthy/],
    ] as const) {
      const { code, stderr } = await service.tryRun(`service update ${flags}`);
      t.diagnostic(stderr);
      assert.equal(code, 1);
      assert.match((await service.inspect()).CanaryStatus?.Message ?? '', reason);
    }
    assert.deepEqual((await service.setRate(0)).failures, []);
    assert.deepEqual(await service.runningTasks(), tasks);
  });
});
