import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { STACK_LABEL } from '../../../../common/api/stacks/stack.ts';
import type { SwarmError } from '../../../../common/base/errors.ts';
import type { Node } from '../../../../proto/gen/swarm/objects.ts';
import { NodeState, NodeStatus } from '../../../../proto/gen/swarm/types.ts';
import { volumeRecord } from '../health/findings/volume-record.ts';
import { StackBench } from './bench.ts';
import { mount, type ServiceInit, service } from './models.ts';

async function start(t: TestContext, ...records: ReturnType<typeof volumeRecord>[]) {
  const bench = await StackBench.start(t);
  const { store } = bench.plane;
  await store.batch(records, (tx, record) => tx.create('claim', record));
  return {
    bench,
    /** The warnings or the refusal of a dry run. */
    plan: (volume: string, init: ServiceInit = {}, only: string[] = []) =>
      bench
        .submit([service('db', { volume, ...init }), service('web')], {
          only,
          externalVolumes: [volume, 'unused'],
          options: { dryRun: true },
        })
        .then(
          ({ warnings }) => warnings.join('\n'),
          ({ message, hint }: SwarmError) => `refused: ${message}. ${hint}`,
        ),
    changeNode: (change: (node: Node) => Partial<Node>) =>
      store.update((tx) => {
        const node = tx.get('node', 'n2') as Node;
        tx.update('node', { ...node, ...change(node) });
      }),
  };
}

test('a missing external volume is refused with the closest name', async (t) => {
  const { plan } = await start(t, volumeRecord('n2', 'pgdata'), volumeRecord('n1', 'old_files'));
  assert.equal(await plan('pgdata'), '');
  assert.match(
    await plan('pgdta'),
    /^refused: service app_db: external volume pgdta not found. Did you mean pgdata\? .*"swarmctl volume create pgdta"/,
  );
  assert.match(await plan('files'), /Did you mean old_files\?/);
  assert.equal(await plan('pgdta', {}, ['web']), '');
});

test('a stack that already mounts an external volume keeps deploying', async (t) => {
  const { bench, plan } = await start(t);
  await bench.deploy([service('db', { volume: 'data', replicas: 0 })]);
  assert.equal(await plan('data'), '');
});

test('a node that is down has its volumes, and a silent or older one may have any', async (t) => {
  const { plan, changeNode } = await start(t, volumeRecord('n2', 'data'));
  await changeNode(() => ({ status: NodeStatus.fromPartial({ state: NodeState.DOWN }) }));
  assert.equal(await plan('data'), '');
  await changeNode(() => ({ volumesUnreported: true }));
  assert.match(await plan('other'), /^refused: .* It may be on n2/);
  await changeNode(({ description }) => ({
    volumesUnreported: false,
    description: description && { ...description, featureLevel: 2 },
  }));
  assert.match(await plan('other'), /^external volume other was not found, .* unless it is on n2/);
});

test('a templated external name is checked for each slot, or against all nodes', async (t) => {
  const { plan } = await start(t, volumeRecord('n1', 'db-1'), volumeRecord('n1', 'logs-n1'));
  assert.equal(await plan('db-{{.Task.Slot}}'), '');
  assert.match(await plan('db-{{.Task.Slot}}', { replicas: 2 }), /volume db-2 not found/);
  assert.equal(await plan('logs-{{.Node.Hostname}}'), '');
  assert.match(await plan('lgs-{{.Node.Hostname}}'), /^refused/);
});

test("the plan of a renamed project names the old stack's volumes", async (t) => {
  const of = (stack: string, key: string, volume: string, target = '') =>
    volumeRecord('n1', volume, {
      stamp: { target, origin: { stack }, users: [{ service: `${stack}_${key}`, slot: 1 }] },
    });
  const { bench } = await start(
    t,
    of('shop', 'db', 'shop_data'),
    of('shop', 'db', 'shop_db.1-var-0123abcd', '/var'),
    of('blog', 'cache', 'blog_data'),
  );
  const volumeOptions = { labels: { [STACK_LABEL]: 'app' } };
  const services = [service('db', { mounts: [mount('app_data', { volumeOptions })] })];
  assert.deepEqual((await bench.submit(services)).warnings, [
    'stack app is new, and does not use the data of the removed stack shop (n1/shop_data, n1/shop_db.1-var-0123abcd): if you renamed that project\'s directory, deploy with "-p shop"',
  ]);
  await bench.settle();
  assert.deepEqual((await bench.submit(services)).warnings, []);
});
