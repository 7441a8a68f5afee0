// @covers manager/stacks/rollout swarmctl/stack/deploy swarmctl/stack/builds swarmctl/cluster/user
// @covers worker/engine/logs

import assert from 'node:assert/strict';
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { type Lab, noLab } from '../lab.ts';
import type { Laptop } from '../package/laptop.ts';
import { provisioningLab } from '../provisioning.ts';
import { Week } from '../week/week.ts';

// Each test continues from the one before.
describe('the second week: releases', { skip: noLab }, () => {
  let lab: Lab;
  let laptop: Laptop;
  let week: Week;
  let crashedTask = '';

  before(async () => {
    const hosts = await provisioningLab(3);
    ({ lab, laptop } = hosts);
    week = await Week.begin(hosts);
  });
  after(() => lab?.down());

  test('three services with one build are built once, and serve', async (t) => {
    const output = await week.deployFirst(t);
    assert.doesNotMatch(output, /Using cache|STEP \d|TaskTemplate/);
    assert.match(await week.swarmctl(t, 'why worker'), /shop_worker is healthy/);
    assert.match(await week.swarmctl(t, 'volume ls'), /only node vm1.*volume ls --cluster/);
  });

  test('a release and its rollback lose no request', async (t) => {
    await week.lossless(async () => {
      week.release(2);
      assert.doesNotMatch(await week.swarmctl(t, 'stack deploy'), /Data:|TaskTemplate/);
      assert.match(await week.home(), /^version 2/);
      await week.swarmctl(t, 'stack rollback');
      assert.match(await week.home(), /^version 1/);
    });
  });

  test('nor does a release that crashes, or a migration that fails', async (t) => {
    await week.lossless(async () => {
      crashedTask = await week.deployCrashing(t, 3);

      week.release(4);
      const migration = 'shop/shop/migrations/0002_price.py';
      laptop.write(
        migration,
        `from django.db import migrations
class Migration(migrations.Migration):
    dependencies = [("shop", "0001_initial")]
    operations = [migrations.RunSQL("ALTER TABLE prices ADD cents integer")]\n`,
      );
      const output = await week.swarmctl(t, 'stack deploy', 1);
      assert.match(output, /relation "prices" does not exist/);
      assert.doesNotMatch(output, /was rolled back/);
      assert.match(await week.home(), /^version 1/);
      rmSync(join(laptop.home, migration));
      await week.swarmctl(t, 'stack deploy');
      assert.match(await week.home(), /^version 4/);
    });
    await week.assertAllFiles();
  });

  test('the logs of a task outlive it', async (t) => {
    await week.pruneTasks(t, [crashedTask]);
    assert.match(await week.swarmctl(t, `service logs ${crashedTask}`), /no payment gateway/);
  });

  test('one command admits a colleague who reads logs and changes nothing', async (t) => {
    await week.swarmctl(t, 'user create dana --role viewer --grant logs -o ../dana.tar');
    const dana = '--config ../dana';
    await week.swarmctl(t, `${dana} context import shop ../dana.tar`);
    await week.swarmctl(t, `${dana} context use shop`);
    assert.match(
      await week.swarmctl(t, `${dana} stack logs --tail 1 --grep gateway web`),
      /payment/,
    );
    assert.match(await week.swarmctl(t, `${dana} stack stop`, 1), /viewer/);
    assert.match(await week.home(), /^version 4/);
  });
});
