// @covers swarmctl/cluster/provision swarmctl/contexts/failover manager/nodes/maintenance
// @covers manager/data/operations

import assert from 'node:assert/strict';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { after, before, describe, test } from 'node:test';
import { gunzipSync } from 'node:zlib';
import { converges, type Lab, noLab } from '../lab.ts';
import type { Machine } from '../package/machine.ts';
import { provisioningLab } from '../provisioning.ts';
import { Week } from '../week/week.ts';

// Each test continues from the one before.
describe('the second week: machines', { skip: noLab }, () => {
  let lab: Lab;
  let week: Week;
  let machines: readonly Machine[];

  before(async () => {
    const hosts = await provisioningLab(4);
    ({ lab, machines } = hosts);
    week = await Week.begin(hosts);
  });
  after(() => lab?.down());

  test('the site gets uploads, and the logs of removed tasks', async (t) => {
    await week.deployFirst(t);
    let crashedTask = '';
    await week.lossless(async () => {
      crashedTask = await week.deployCrashing(t, 2);
      week.release(3);
      await week.swarmctl(t, 'stack deploy');
    });
    await week.pruneTasks(t, [crashedTask]);
  });

  test('without the first manager, only the commands for that node fail', async (t) => {
    await lab.verb('partition', 'vm1');
    try {
      await converges(async () =>
        assert.match(await week.swarmctl(t, 'node ls'), /vm1 .*Unreachable/),
      );
      assert.match(await week.swarmctl(t, 'stack ls'), /shop/);
      assert.match(await week.swarmctl(t, 'ps', 1), /vm1/);
    } finally {
      await lab.verb('heal', 'vm1');
    }
    // vm1 was marked down, so its pinned tasks are replaced now.
    await week.recovered();
  });

  test('a machine is added and rebooted, and the one with the uploads is removed', async (t) => {
    await week.lossless(async () => {
      await week.swarmctl(t, 'cluster add --role manager root@vm4');
      await week.swarmctl(t, 'cluster reboot --yes vm4');
    });
    const [old = ''] = await week.tasksOf('shop_web', 'Node');
    const [, saved = ''] =
      /are in (\S+)\./.exec(await week.swarmctl(t, `cluster remove --yes ${old}`)) ?? [];
    const log = gunzipSync(readFileSync(saved)).toString();
    assert.match(log, /no payment gateway/);
    assert.deepEqual(
      week.uploaded.filter((name) => !log.includes(name)),
      [],
    );
    await week.swarmctl(t, 'stack logs --tail 1 web');
    week.entries = machines.map(({ name }) => name).filter((name) => name !== old);
    assert.deepEqual(await week.query('node ls --format {{.Hostname}}'), week.entries);
    await week.assertAllFiles();
    const report = await week.swarmctl(t, 'stack run web python3 -m django report');
    assert.match(report, new RegExp(`^${week.uploaded.length} uploads$`, 'm'));
    await week.swarmctl(t, 'why');
  });

  test('destroy wants the name, and keeps the volumes', async (t) => {
    const [node] = await week.tasksOf('shop_web', 'Node');
    await week.swarmctl(t, 'cluster destroy --yes staging', 1);
    assert.match(await week.home(), /^version 3/);
    assert.match(await week.swarmctl(t, 'cluster destroy --yes prod'), /shop_uploads/);
    assert.deepEqual(await week.query('context ls -q'), ['default']);
    await assert.rejects(week.home());
    const holder = machines.find(({ name }) => name === node);
    const directory = holder?.file('/var/lib/swarm/volumes/shop_uploads/_data') ?? '';
    assert.ok(existsSync(directory), directory);
    const kept = readdirSync(directory).filter((name) => !week.unacknowledged.includes(name));
    assert.deepEqual(kept.sort(), week.uploaded.toSorted());
  });
});
