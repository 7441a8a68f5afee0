import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { containerOf, withContainer } from '../../../../manager/model/specs/specs.ts';
import type { RequestOrigin } from '../../../../proto/gen/swarm/origin.ts';
import type { ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import type { StackService } from '../../../../proto/gen/swarm/stacks.ts';
import { networkSpec } from '../control-fixture.ts';
import { StackBench } from '../stacks/bench.ts';
import { type DeployInit, deployOf, type ServiceInit, service } from '../stacks/models.ts';
import { fileSpec, inStack, originOf, takeOver } from './fixture.ts';

const DEPLOYER = originOf('deployer');
const GRANTED = ['CAP_SYS_TIME'];
const AFTER_DB = { needs: { db: 'healthy' } } as const;

function privileged(init: ServiceInit = {}): StackService {
  const plain = service('web', init);
  return { ...plain, spec: withContainer(plain.spec as ServiceSpec, { capabilityAdd: GRANTED }) };
}

async function start(t: TestContext) {
  const bench = await StackBench.start(t, 1);
  const { plane } = bench;
  return {
    bench,
    plane,
    submit: (origin: RequestOrigin | undefined, services: StackService[], init?: DeployInit) =>
      plane.during(plane.control.deployStack(deployOf(services, init), origin)),
    rollBack: () =>
      plane.during(plane.control.rollbackStack({ name: 'app' }, originOf('operator'))),
    revoke: () => bench.update('web', (spec) => withContainer(spec, { capabilityAdd: [] })),
    capabilities: () => containerOf(bench.service('web')?.spec)?.capabilityAdd,
  };
}

test('a rollout does not mount a secret that its stack has lost, even under a new leader', async (t) => {
  const { bench, plane, submit } = await start(t);
  await plane.control.createSecret({ spec: fileSpec('app_key') });
  await submit(DEPLOYER, [service('db'), service('web', { ...AFTER_DB, secret: 'app_key' })]);
  await takeOver(plane.store, 'secret', 'app_key');
  await plane.newLeader();
  await bench.settle();
  assert.match(await bench.state(), /^failed 1: .*secret app_key belongs to the admins/);
  assert.equal(bench.service('web'), undefined);
});

test('an admin’s rollout does not mount a secret that another stack has replaced', async (t) => {
  const { bench, plane, submit } = await start(t);
  const [spec, shop] = [fileSpec('shop_key', 'shop'), originOf('deployer', 'shop')];
  const { secret } = await plane.control.createSecret({ spec: fileSpec('shop_key', '') });
  await submit(undefined, [service('db'), service('web', { ...AFTER_DB, secret: 'shop_key' })]);
  await bench.until(() => bench.images.includes('db'));
  await plane.control.removeSecret({ id: secret.id });
  await plane.control.createSecret({ spec }, shop);
  await bench.settle();
  assert.match(await bench.state(), /^failed 1: .*secret shop_key was created after .* stack shop/);
  assert.equal(bench.service('web'), undefined);
});

test('a rollback under way does not restore a privilege that an admin revokes', async (t) => {
  const { bench, rollBack, revoke, capabilities } = await start(t);
  for (const image of ['one', 'two'])
    await bench.deploy([service('db', { image }), privileged({ ...AFTER_DB, image })]);
  await rollBack();
  await revoke();
  await bench.settle();
  assert.match(await bench.state(), /^failed 3: .*adds the capability/);
  assert.deepEqual(capabilities(), []);
});

test('a rollback that replaces a service keeps its privileges', async (t) => {
  const { bench, rollBack, capabilities } = await start(t);
  await bench.deploy([privileged()]);
  await bench.deploy([privileged({ spec: { mode: { $case: 'global', global: {} } } })]);
  await rollBack();
  await bench.settle();
  assert.deepEqual([await bench.state(), capabilities()], ['rolled-back 3', GRANTED]);
});

test('an automatic rollback restores a privilege that the failed deploy dropped', async (t) => {
  const { bench, submit, capabilities } = await start(t);
  await bench.deploy([privileged()]);
  await submit(DEPLOYER, [service('web', { image: 'crash' })], { rollbackOnFailure: true });
  await bench.settle();
  assert.match(await bench.state(), /^rolled-back 3/);
  assert.deepEqual(capabilities(), GRANTED);
});

for (const failing of ['db', 'last']) {
  test(`an automatic rollback does not restore a revoked privilege when ${failing} fails`, async (t) => {
    const { bench, submit, revoke, capabilities } = await start(t);
    await bench.deploy([privileged()]);
    const services = [
      service('db', { image: failing === 'db' ? 'crash' : 'db' }),
      service('web', AFTER_DB),
      service('last', { image: 'crash', needs: { web: 'healthy' } }),
    ];
    await submit(DEPLOYER, services, { rollbackOnFailure: true });
    await revoke();
    await bench.settle();
    assert.match(await bench.state(), /^failed 2: .*not rolled back: .*adds the capability/);
    assert.deepEqual(capabilities(), []);
  });
}

test('a deployer’s pre-start steps and secret versions roll out and back', async (t) => {
  const { bench, submit, rollBack } = await start(t);
  for (const password of ['one', 'two']) {
    const web = service('web', { preStart: ['done'], secret: 'app_password', volume: 'app_data' });
    await submit(DEPLOYER, [web], { password });
    await bench.settle();
    assert.match(await bench.state(), /^deployed/);
  }
  await rollBack();
  await bench.settle();
  assert.equal(await bench.state(), 'rolled-back 3');
});

test('a deployer’s prune and removal leave the members that were handed over', async (t) => {
  const { bench, plane, submit } = await start(t);
  await plane.control.createNetwork({ spec: networkSpec('', inStack('app_kept')) });
  await takeOver(plane.store, 'network', 'app_kept');
  await submit(DEPLOYER, [service('web')], { prune: true });
  await bench.settle();
  await plane.during(plane.control.removeStack({ name: 'app' }, DEPLOYER));
  await bench.settle();
  assert.deepEqual([bench.names('service'), bench.names('network')], [[], ['app_kept']]);
});
