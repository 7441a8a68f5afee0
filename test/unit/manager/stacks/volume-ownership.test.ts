import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import { slotVolumeName } from '../../../../common/data/names.ts';
import { encodeCaller } from '../../../../manager/admission/origin.ts';
import {
  setHandedOver,
  setVolumeOwner,
  volumeOwnership,
} from '../../../../manager/model/volumes/ownership.ts';
import { mountingServices } from '../../../../manager/nodes/dispatcher/reports/mounting-services.ts';
import { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { volumeRecord } from '../health/findings/volume-record.ts';
import { StackBench } from './bench.ts';
import { deployOf, type MountInit, mount, service } from './models.ts';

const declared = (name: string): MountInit =>
  mount(name, {
    target: `/${name.replace(/\W/g, '')}`,
    volumeOptions: { labels: { [STACK_LABEL]: 'app' } },
  });
const stopped = (...mounts: MountInit[]) => service('db', { replicas: 0, mounts });
const restored = (name: string, origin = {}) =>
  volumeRecord('n1', name, { isRestored: true, stamp: { origin } });

async function start(t: TestContext, ...records: ReturnType<typeof volumeRecord>[]) {
  const bench = await StackBench.start(t);
  const { store, control } = bench.plane;
  await store.batch(records, (tx, record) => tx.create('claim', record));
  return {
    bench,
    store,
    ownedByApp: () =>
      records
        .map(({ volume }) => volume)
        .filter((name) => store.view((tx) => volumeOwnership(tx, name))?.stack === 'app'),
    holders: (node: string, name: string) =>
      store.view((tx) => mountingServices(tx, node, name)).join(),
    async deployAs(Stacks: string[], ...mounts: MountInit[]): Promise<string> {
      const caller = encodeCaller({ Name: 'ci', Role: 'deployer', Via: 'token', Stacks });
      const plan = await bench.plane.during(
        control.deployStack(deployOf([stopped(...mounts)]), RequestOrigin.fromPartial({ caller })),
      );
      await bench.settle();
      return plan.warnings.join('\n');
    },
  };
}

test('a deploy takes only the volumes that are meant for its stack alone', async (t) => {
  const kept = ['other', 'app_assigned', 'app_mounted', 'app_b_db'];
  const { bench, store, ownedByApp } = await start(
    t,
    ...['app_db', 'app_slot-1', 'app_external', ...kept].map((name) => restored(name)),
    restored('app_copy', { stack: 'prod' }),
    restored('app_shared', { sharedWith: ['*'] }),
    restored('app_device', { hasOptions: true }),
    volumeRecord('n1', 'app_foreign', { stamp: { origin: { stack: 'prod' } } }),
  );
  await store.update((tx) => setVolumeOwner(tx, 'app_assigned', undefined));
  const spec = { annotations: { name: 'app_b_web' } };
  await bench.submit([service('web', { replicas: 0, volume: 'app_mounted', networks: [], spec })], {
    name: 'app_b',
    model: { networks: [] },
  });
  await bench.until(() => bench.service('b_web') !== undefined);
  const names = ['db', 'slot-{{.Task.Slot}}', 'copy', 'shared', 'device', 'foreign'].map(
    (key) => `app_${key}`,
  );
  const services = [stopped(mount('app_external'), ...[...names, ...kept].map(declared))];
  const { warnings } = await bench.submit(services, { options: { dryRun: true } });
  assert.deepEqual(ownedByApp(), []);
  await bench.deploy(services);
  assert.deepEqual(ownedByApp(), ['app_db', 'app_slot-1', 'app_copy']);
  assert.deepEqual(warnings.join().match(/\S+(?= on n1 passes)/g), ownedByApp());
  assert.doesNotMatch((await bench.submit(services)).warnings.join(), /passes/);
});

test('a deployer passes its own copies, but no volume that it may only mount', async (t) => {
  const { bench, store, ownedByApp, deployAs } = await start(
    t,
    restored('app_db'),
    restored('app_copy', { stack: 'prod' }),
    restored('app_own', { stack: 'app' }),
  );
  for (const name of ['app_db', 'app_copy'])
    await assert.rejects(deployAs(['app'], declared(name)), /belongs to/);
  await store.update((tx) => setHandedOver(tx, 'app_own', false));
  await bench.deploy([stopped(mount('app_db'))]);
  const plan = await deployAs(['app', 'prod'], ...['app_db', 'app_copy', 'app_own'].map(declared));
  assert.match(
    plan,
    /app_db belongs to the admins, and does not pass.*app_own on n1 passes from its restorer/s,
  );
  assert.deepEqual(ownedByApp(), ['app_copy', 'app_own']);
});

test('a spec without tasks holds the copies that its slots would get', async (t) => {
  const of = (slot: number) => ({ owners: [{ service: 'app_db', slot }] });
  const { bench, holders } = await start(
    t,
    volumeRecord('n1', 'data', of(1)),
    volumeRecord('n2', 'data'),
    volumeRecord('n1', 'slot-3', of(3)),
  );
  const db = stopped(...['data', 'slot-{{.Task.Slot}}', 'on-{{.Node.ID}}'].map(declared));
  await bench.deploy([db]);
  for (const name of ['data', 'slot-3', 'on-n1']) assert.equal(holders('n1', name), 'app_db', name);
  for (const name of ['data', 'slot-3.replaced-1', 'on-n1'])
    assert.equal(holders('n2', name), '', name);
  await bench.deploy([stopped()]);
  assert.equal(holders('n1', 'data'), '');
});

test('a finished job, a pre-start step and an anonymous mount hold their volumes', async (t) => {
  const { bench, holders } = await start(t);
  const job = service('job', { isJob: true, image: 'done', volume: 'reports' });
  const web = service('web', { replicas: 0, mounts: [mount('', { target: '/cache' })] });
  const preStart = [{ image: 'done', mounts: [mount('seed')] }];
  await bench.deploy([job, StackService.fromPartial({ ...web, preStart })]);
  const anywhere = (name: string) => holders('n1', name) || holders('n2', name);
  const names = ['reports', 'seed', slotVolumeName({ service: 'app_web', slot: 1 }, '/cache')];
  assert.deepEqual(names.map(anywhere), ['app_job', 'app_web', 'app_web']);
  await bench.deploy([service('job', { isJob: true, image: 'done' }), service('web')]);
  // The image may declare /cache too, which only the node knows.
  assert.deepEqual(names.map(anywhere), ['', '', 'app_web']);
});

test('the former owner of a volume does not get its kept copies', async (t) => {
  const origin = { stack: 'prod' };
  const kept = volumeRecord('n2', 'app_db.replaced-1', {
    stamp: { origin, kept: { volume: 'app_db' } },
  });
  const { bench, store } = await start(t, restored('app_db', origin), kept);
  await bench.deploy([stopped(declared('app_db'))]);
  assert.equal(store.view((tx) => volumeOwnership(tx, kept.volume))?.stack, undefined);
});
