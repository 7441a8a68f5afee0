import assert from 'node:assert/strict';
import { test } from 'node:test';
import { VIP_OPTION } from '../../../../common/docker/networks/network-options.ts';
import { NetworkSpec, ServiceSpec } from '../../../../proto/gen/swarm/specs.ts';
import { resolveInStore } from '../../../support/store-dns.ts';
import { StackBench } from './bench.ts';
import { service } from './models.ts';

test('a name is reserved from before the rollout creates its service until it is pruned', async (t) => {
  const bench = await StackBench.start(t);
  const { control, store } = bench.plane;
  const ask = (asker: string) => store.view((tx) => resolveInStore(tx, asker, 'db'));
  await control.createNetwork({
    spec: NetworkSpec.fromPartial({ annotations: { name: 'proxy' } }),
  });
  const { spec } = service('db', { networks: ['proxy'] });
  await control.createService({
    spec: ServiceSpec.fromPartial({ ...spec, annotations: { name: 'blog_db' } }),
  });
  const networks = ['proxy', 'app_default'];
  const web = service('web', { networks });

  await bench.submit([web, service('db', { networks, preStart: ['endless'] })]);
  await bench.until(() => bench.images.includes('endless') && bench.images.includes('web'));
  assert.equal(bench.service('db'), undefined);
  assert.deepEqual([ask('app_web'), ask('app_db-pre-start-1')], [[], []]);
  await bench.deploy([web, service('db')], { force: true });
  assert.deepEqual(ask('app_web'), ['app_db']);
  await bench.deploy([web], { prune: true });
  assert.deepEqual(ask('app_web'), ['blog_db']);
  await bench.rollback();
  assert.deepEqual(ask('app_web'), ['app_db']);
});

test('a pruned service returns with the VIP that its clients have resolved, unless that is taken', async (t) => {
  const bench = await StackBench.start(t);
  const vipOf = (key: string) =>
    bench.service(key)?.endpoint?.virtualIps[0]?.addr ?? assert.fail(key);
  await bench.deploy([service('web'), service('db')]);
  const vip = vipOf('db');
  await bench.deploy([service('web'), service('new')], { prune: true });
  await bench.rollback();
  assert.equal(vipOf('db'), vip);

  await bench.deploy([service('web')], { prune: true });
  const fixed = service('fixed');
  Object.assign(fixed.spec?.task?.networks[0]?.driverAttachmentOpts ?? {}, {
    [VIP_OPTION]: vip.split('/')[0],
  });
  await bench.deploy([service('web'), fixed]);
  await bench.deploy([service('web'), fixed, service('db')]);
  assert.equal(vipOf('fixed'), vip);
  assert.notEqual(vipOf('db'), vip);
});

test('an unready service has a name only for those that start after it', async (t) => {
  const bench = await StackBench.start(t);
  await bench.deploy([
    service('api'),
    service('proxy', { needs: { api: 'healthy' } }),
    service('other'),
  ]);
  const ask = (asker: string, name: string) =>
    bench.plane.store.view((tx) => resolveInStore(tx, asker, name, true));
  for (const name of ['api', 'app_api', 'api.app_default'])
    assert.deepEqual([ask('app_proxy', name), ask('app_other', name)], [['app_api'], []], name);
  assert.deepEqual([ask('app_proxy', 'tasks.api'), ask('app_proxy', 'other')], [[], []]);
});
