import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TimeSlices } from '../../../../../common/async/time-slices.ts';
import { CLUSTER_LIMITS } from '../../../../../common/limits/cluster.ts';
import { OWNED_KINDS } from '../../../../../manager/model/owners.ts';
import { nameOf } from '../../../../../manager/model/specs/specs.ts';
import { stackVolumes } from '../../../../../manager/stacks/data/data-survey.ts';
import { RequestOrigin } from '../../../../../proto/gen/swarm/origin.ts';
import { StackBench } from '../../stacks/bench.ts';
import { deployOf, mount, service } from '../../stacks/models.ts';
import { find, mounted, secretSpec } from './bench.ts';

test('a stack owns what it creates, and removes only what it both lists and owns', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control, store } = bench.plane;
  const web = service('web', { secret: 'app_password', preStart: ['done'] });
  await bench.deploy([web], { password: 'one' });
  const owned = () =>
    store
      .view((tx) => OWNED_KINDS.flatMap((kind) => [...tx.all(kind)]))
      .filter(({ owner }) => owner?.stack === 'app')
      .map(({ spec }) => nameOf(spec))
      .sort();
  assert.deepEqual(owned(), ['app_default', 'app_password', 'app_web', 'app_web-pre-start-1']);

  await control.createSecret({ spec: secretSpec('external') });
  await control.setOwner({ kind: 'secret', name: 'external', stack: 'app' });
  await control.setOwner({ kind: 'secret', name: 'app_password', stack: 'blog' });
  await assert.rejects(bench.submit([web], { password: 'two' }), /belongs to stack blog/);
  await bench.plane.during(control.removeStack({ name: 'app' }));
  await bench.settle();
  assert.deepEqual(owned(), ['external']);
  assert.ok(find(bench, 'secret', 'app_password'));
});

test("an admin's deploy warns of another stack's secret until it is shared", async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control } = bench.plane;
  await control.createSecret({ spec: secretSpec('shop_key', 'shop') });
  const plan = () =>
    bench.submit([service('web', { secret: 'shop_key' })], { options: { dryRun: true } });
  assert.match((await plan()).warnings.join(), /secret shop_key belongs to stack shop/);
  await control.shareObject({ kind: 'secret', name: 'shop_key', stacks: ['app'] });
  assert.deepEqual((await plan()).warnings, []);
});

test('a rollback refuses a name that another stack has taken since', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control } = bench.plane;
  const { secret } = await control.createSecret({ spec: secretSpec('shop_key') });
  await bench.deploy([service('web', { secret: 'shop_key' })]);
  await bench.deploy([service('web')]);
  await control.removeSecret({ id: secret.id });
  await control.createSecret({ spec: secretSpec('shop_key', 'shop') });
  await assert.rejects(bench.rollback(), /shop_key was created after the revision/);
  await control.shareObject({ kind: 'secret', name: 'shop_key', stacks: ['app'] });
  await bench.rollback();
  assert.equal(mounted(bench, 'web'), 'shop_key');
});

test('a rollout refuses a name that another stack takes meanwhile', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control } = bench.plane;
  const { secret } = await control.createSecret({ spec: secretSpec('shop_key') });
  const web = service('web', { secret: 'shop_key', needs: { done: 'completed' } });
  await bench.submit([service('done', { isJob: true }), web]);
  await control.removeSecret({ id: secret.id });
  await control.createSecret({ spec: secretSpec('shop_key', 'shop') });
  await bench.settle();
  assert.match(await bench.state(), /^failed.*shop_key was created after the revision/);
  assert.equal(bench.service('web'), undefined);
});

test('a deployer redeploys with new versions, but not a service of the admins', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control } = bench.plane;
  const caller = { name: 'ci', role: 'deployer', via: 'token', stacks: ['app'] };
  const services = [service('web', { secret: 'app_password' })];
  const deploy = async (password: string) => {
    const origin = RequestOrigin.fromPartial({ caller });
    await bench.plane.during(control.deployStack(deployOf(services, { password }), origin));
    await bench.settle();
  };
  await deploy('one');
  await deploy('two');
  assert.equal(mounted(bench, 'web'), 'app_password.v2');
  await control.setOwner({ kind: 'service', name: 'app_web', stack: '' });
  await bench.deploy(services, { password: 'three' });
  await assert.rejects(deploy('four'), { code: 'SWM_PERMISSION_DENIED' });
  assert.equal(mounted(bench, 'web'), 'app_password.v3');
});

test("a superseded version stays while another stack's revision names it", async (t) => {
  const bench = await StackBench.start(t, 1);
  const deploy = (password: string) => bench.deploy([service('web')], { password });
  await deploy('first');
  for (const secret of ['app_password', '']) {
    const blog = service('web', { secret, networks: [], spec: { annotations: { name: 'blog' } } });
    await bench.submit([blog], { name: 'blog', force: true, model: { networks: [] } });
  }
  for (let round = 0; round <= CLUSTER_LIMITS.stackRevisions.max; round++) await deploy(`${round}`);
  await bench.until(() => !find(bench, 'secret', 'app_password.v2'));
  assert.ok(find(bench, 'secret', 'app_password'));
});

test('a series larger than one transaction is handed over whole', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { control } = bench.plane;
  const names = ['key', 'key.v2', 'key.v3', 'key.v4', 'key.v5'];
  for (const name of names)
    await control.createSecret({ spec: secretSpec(name, undefined, 'x'.repeat(450_000)) });
  await control.setOwner({ kind: 'secret', name: 'key', stack: 'app' });
  for (const name of names) assert.equal(find(bench, 'secret', name)?.owner?.stack, 'app', name);
});

test('a service is handed over with its pre-start jobs', async (t) => {
  const bench = await StackBench.start(t, 1);
  await bench.deploy([service('web', { preStart: ['done'] })]);
  await bench.plane.control.setOwner({ kind: 'service', name: 'app_web', stack: '' });
  assert.equal(find(bench, 'service', 'app_web-pre-start-1')?.owner?.stack, '');
});

test('unsharing with a misspelled stack is refused', async (t) => {
  const { control } = (await StackBench.start(t, 1)).plane;
  await control.createSecret({ spec: secretSpec('key') });
  const target = { kind: 'secret', name: 'key' };
  await control.shareObject({ ...target, stacks: ['blog'] });
  await assert.rejects(
    control.unshareObject({ ...target, stacks: ['blgo'] }),
    /not shared with blgo/,
  );
  await control.unshareObject({ ...target, stacks: ['blog'] });
});

test('a removal offers to delete only the volumes that the stack owns', async (t) => {
  const bench = await StackBench.start(t, 1);
  const { store, clock } = bench.plane;
  await bench.deploy([service('db', { mounts: [mount('app_data'), mount('external')] })]);
  const steps = store.view((tx) => stackVolumes(tx, 'app'));
  assert.deepEqual(await new TimeSlices({ clock }, 'test').run(steps), ['n1/app_data']);
});
