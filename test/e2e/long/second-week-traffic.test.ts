// @covers manager/workloads/canary manager/workloads/autoscale manager/workloads/secrets
// @covers manager/stacks/one-off manager/workloads/logbroker

import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { converges, type Lab, lines, noLab } from '../lab.ts';
import type { Laptop } from '../package/laptop.ts';
import { provisioningLab, start } from '../provisioning.ts';
import { Week } from '../week/week.ts';

// Each test continues from the one before.
describe('the second week: traffic', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let week: Week;
  const override = (web: object) =>
    laptop.write('shop/compose.override.yaml', JSON.stringify({ services: { web } }));

  before(async () => {
    const hosts = await provisioningLab(3);
    ({ lab, laptop } = hosts);
    week = await Week.begin(hosts);
  });
  after(() => lab?.down());

  test('a canary rejects a release with a broken page, and promotes its fix', async (t) => {
    await week.deployFirst(t);
    // A verdict needs 50 requests to each version, which takes a while on a busy machine.
    override({ 'x-canary': { steps: [50], interval: '30s' } });
    week.release(2, 'return 1 / 0');
    const failures = await week.visited(async () =>
      assert.match(await week.swarmctl(t, 'stack deploy', 1), /the new version failed/),
    );
    for (const failure of failures) assert.match(failure, /^\/page .*status 500$/);
    assert.match(await week.home(), /^version 1/);
    week.release(3);
    await week.lossless(() => week.swarmctl(t, 'stack deploy'));
    assert.match(await week.home(), /^version 3/);
  });

  test('a secret is rotated, and the service scales with its load', async (t) => {
    laptop.write('shop/secret-key.txt', 'second-key');
    override({ 'x-autoscale': 'min=1,max=3,rps=1' });
    await week.lossless(async () => {
      assert.doesNotMatch(await week.swarmctl(t, 'stack deploy'), /TaskTemplate|second-key/);
      assert.equal(await week.home(), 'version 3, second-key');
      await converges(async () => {
        const states = await week.tasksOf('shop_web', 'CurrentState');
        assert.equal(states.filter((state) => state.startsWith('Running')).length, 3);
      });
      assert.equal(new Set(await week.tasksOf('shop_web', 'Node')).size, 1);
      override({ deploy: { replicas: 1 } });
      await week.swarmctl(t, 'stack deploy');
    });
    await week.assertAllFiles();
  });

  test('the logs of removed tasks are searched', async (t) => {
    const ended = await week.query('service ps --no-trunc -q -f desired-state=shutdown shop_web');
    await week.pruneTasks(t, ended);
    const errors = await week.swarmctl(t, 'stack logs --since 1h --grep ^ZeroDivision web');
    for (const line of lines(errors)) assert.match(line, /ZeroDivisionError: division by zero/);
    assert.notEqual(errors, '');
    assert.doesNotMatch(await week.swarmctl(t, 'stack logs --until 1h web'), /GET/);
  });

  test('a one-off job, the cron job and a forwarded port reach the data', async (t) => {
    const count = new RegExp(`^${week.uploaded.length} uploads$`, 'm');
    assert.match(await week.swarmctl(t, 'stack run web python3 -m django report'), count);
    await week.swarmctl(t, 'job run report');
    assert.match(await week.swarmctl(t, 'job logs --raw report'), count);
    const forward = start(laptop, ['swarmctl', 'port-forward', 'nginx', '18080:80']);
    t.after(() => forward.child.kill());
    await forward.printed(/18080/);
    const [name] = week.uploaded;
    assert.equal(await laptop.run('curl', '-fsS', `http://127.0.0.1:18080/media/${name}`), name);
  });
});
