import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { slotVolumeName } from '../../../../../common/data/volume-stamp.ts';
import { silentLogger as logger } from '../../../../../common/log/logger.ts';
import { encodeCaller } from '../../../../../manager/admission/origin.ts';
import { AccessKeeper } from '../../../../../manager/data/records/access-keeper.ts';
import {
  setVolumeOwner,
  shareVolume,
  unshareVolume,
  volumeOwnership,
} from '../../../../../manager/model/volumes/ownership.ts';
import type { WriteTx } from '../../../../../manager/store/types.ts';
import { VolumeClaim } from '../../../../../proto/gen/swarm/objects.ts';
import { VolumeOrigin } from '../../../../../proto/gen/swarm/volumes.ts';
import { runnerOf } from '../../../../support/run-controller.ts';
import { type VolumeServiceInit, volumeService } from '../../store/volume-service.ts';
import { recordBench } from './record-bench.ts';

const DEPLOYER = {
  caller: encodeCaller({ Name: 'ci', Role: 'deployer', Via: 'token', Stacks: ['shop'] }),
};
const inShop = (volume: string, init?: VolumeServiceInit) => ({
  name: 'shop_db',
  stack: 'shop',
  volumes: [volume],
  ...init,
});

async function setUp(t: TestContext) {
  const bench = await recordBench(t);
  const { store, clock, control } = bench;
  return Object.assign(bench, {
    deploy: (volume: string, init?: VolumeServiceInit) =>
      bench.settled(control.createService({ spec: volumeService(inShop(volume, init)) }, DEPLOYER)),
    copy: (node: string, name: string, origin: Partial<VolumeOrigin> = {}) =>
      bench.report(node, { id: node + name, origin: VolumeOrigin.fromPartial(origin) }, name),
    write: (change: (tx: WriteTx) => void) => bench.settled(store.update(change)),
    ownership: (name: string) => store.view((tx) => volumeOwnership(tx, name)),
    async startKeeper() {
      const keeper = runnerOf(AccessKeeper, { store, clock, logger });
      t.after(() => keeper.stop());
      await bench.settled(keeper.start());
    },
  });
}

test("an admin's volume is refused until it is shared, also on a node that is down", async (t) => {
  const bench = await setUp(t);
  await bench.copy('b', 'shop_backup');
  await bench.down('b');
  for (const source of ['shop_backup', 'shop_{{"backup"}}'])
    await assert.rejects(bench.deploy(source), /the admins: .*owner share volume shop_backup shop/);
  await bench.deploy('shop_{{.Task.Slot}}', { name: 'shop_slots' });
  await bench.write((tx) => shareVolume(tx, 'shop_backup', ['shop']));
  await bench.deploy('shop_backup');
  await bench.write((tx) => unshareVolume(tx, 'shop_backup', ['shop']));
  await assert.rejects(bench.deploy('shop_backup', { name: 'shop_two' }), /the admins/);
});

for (const source of ['shop_1', 'shop_{{.Task.Slot}}']) {
  test(`a task waits for a volume that an admin created after its spec: ${source}`, async (t) => {
    const bench = await setUp(t);
    await bench.deploy(source, { replicas: 0 });
    await bench.copy('b', 'shop_1');
    await bench.update(inShop(source));
    assert.match(bench.places(), /^volume shop_1 [^:]*belongs to the admins: have an admin run/);
    assert.equal(bench.ownership('shop_1')?.stack, undefined);
    await bench.write((tx) => setVolumeOwner(tx, 'shop_1', 'shop'));
    assert.equal(bench.places(), 'shop_db.1@b');
  });
}

test('replicas avoid a foreign copy, and tell their nodes to refuse one', async (t) => {
  const bench = await setUp(t);
  await bench.deploy('shop_data', { replicas: 0, policy: 'any' });
  await bench.copy('a', 'shop_data');
  await bench.copy('b', 'shop_data', { stack: 'shop', hasOptions: true });
  await bench.update(inShop('shop_data', { replicas: 2, policy: 'any' }));
  assert.equal(bench.places(), 'shop_db.1@c shop_db.2@c');
  assert.equal(bench.tasks()[0]?.volumePlacement?.permits[0]?.confinedStack, 'shop');
});

test("a deployer may repeat an admin's mount until the admin removes it", async (t) => {
  const bench = await setUp(t);
  await bench.copy('b', 'assets');
  await bench.create(inShop('assets', { readonly: true }));
  await assert.rejects(bench.deploy('assets', { name: 'shop_two' }), /the admins/);
  await bench.deploy('assets', { name: 'shop_two', readonly: true });
  assert.equal(bench.places(), 'shop_db.1@b shop_two.1@b');
  await bench.remove('shop_two');
  await bench.update(inShop('shop_other'));
  await assert.rejects(bench.deploy('assets', { name: 'shop_two', readonly: true }), /the admins/);
});

test("a prefix gives no right to another stack's volumes", async (t) => {
  const bench = await setUp(t);
  await bench.create({ name: 'blog_db', stack: 'blog', volumes: ['shop_external'], replicas: 0 });
  await assert.rejects(bench.deploy('shop_external'), /the admins/);
  const kept = slotVolumeName({ service: 'shop_eu_db', slot: 1 }, '/data');
  await assert.rejects(bench.deploy(kept), /reserved/);
  await bench.copy('a', kept, { stack: 'shop_eu' });
  await assert.rejects(bench.deploy('', { name: 'shop_eu_db' }), /belongs to stack shop_eu/);
  await bench.deploy('shop_us_data');
  await assert.rejects(
    bench.create({ name: 'shop_us_db', stack: 'shop_us', volumes: ['shop_us_data'] }),
    /belongs to stack shop:/,
  );
});

test('an owner outlives the services, but not the data', async (t) => {
  const bench = await setUp(t);
  await bench.startKeeper();
  await bench.copy('a', 'data');
  await bench.write((tx) => setVolumeOwner(tx, 'data', 'shop'));
  for (const name of ['shop_db', 'shop_renamed']) {
    await bench.deploy('data', { name });
    assert.equal(bench.places(), `${name}.1@a`);
    await bench.remove(name);
  }
  await bench.send('a', { removed: ['data'] });
  assert.equal(bench.ownership('data'), undefined);
});

test('the mounts of an earlier release get owners and grants, and no task restarts', async (t) => {
  const bench = await setUp(t);
  const volumes = ['shop_data', 'shop_plain', 'common'];
  await bench.create(inShop('', { volumes }));
  await bench.copy('a', 'shop_data', { stack: 'shop' });
  for (const id of ['shop_plain', 'common']) await bench.report('a', { id }, id);
  await bench.write((tx) => {
    for (const name of volumes) tx.remove('volumeAccess', name);
  });
  const tasks = bench.tasks();
  await bench.startKeeper();
  assert.deepEqual(bench.tasks(), tasks);
  assert.deepEqual(
    volumes.map(bench.ownership).map((one) => [one?.stack, Boolean(one?.undecided)]),
    [
      ['shop', false],
      ['shop', true],
      [undefined, true],
    ],
  );
  await bench.settled(bench.control.removeService({ id: bench.service('shop_db').id }, DEPLOYER));
  await bench.deploy('', { volumes });
  assert.equal(bench.places(), 'shop_db.1@a');
});

for (const revocation of ['an unshare', 'a handover']) {
  test(`after ${revocation}, a service still gets replacement tasks`, async (t) => {
    const bench = await setUp(t);
    const isShare = revocation === 'an unshare';
    await bench.copy('b', 'data');
    await bench.write((tx) =>
      isShare ? shareVolume(tx, 'data', ['shop']) : setVolumeOwner(tx, 'data', 'shop'),
    );
    await bench.deploy('data', { replicas: 0 });
    await bench.write((tx) =>
      isShare ? unshareVolume(tx, 'data', ['shop']) : setVolumeOwner(tx, 'data', 'blog'),
    );
    await bench.update(inShop('data'));
    assert.equal(bench.places(), 'shop_db.1@b');
    await assert.rejects(bench.deploy('data', { name: 'shop_two' }), /belongs to/);
  });
}

test('driver options count only while a mount or a copy has them', async (t) => {
  const bench = await setUp(t);
  await bench.create(inShop('shop_data', { replicas: 0, options: { type: 'tmpfs' } }));
  await assert.rejects(bench.deploy('shop_data', { name: 'shop_two' }), /driver options/);
  await bench.update(inShop('shop_data', { replicas: 0 }));
  await bench.deploy('shop_data', { name: 'shop_two' });
});

test("a removed stack's unreported volume does not pass to the admins", async (t) => {
  const bench = await setUp(t);
  const owners = [{ service: 'shop_db', slot: 1 }];
  const claim = VolumeClaim.fromPartial({
    id: 'b/shop_data',
    volume: 'shop_data',
    nodeId: 'b',
    owners,
  });
  await bench.write((tx) => tx.create('claim', claim));
  await bench.deploy('shop_data');
  assert.equal(bench.ownership('shop_data')?.stack, 'shop');
});
