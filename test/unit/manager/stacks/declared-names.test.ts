import assert from 'node:assert/strict';
import { test } from 'node:test';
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
