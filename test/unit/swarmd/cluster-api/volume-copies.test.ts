import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { FEATURE_LEVEL } from '../../../../common/base/version.ts';
import { Node } from '../../../../proto/gen/swarm/objects.ts';
import { VolumeStamp_State as State } from '../../../../proto/gen/swarm/volumes.ts';
import { volumeCopies } from '../../../../swarmd/cluster-api/merge/volumes.ts';
import { localStore } from '../../../support/local-store.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { volumeRecord } from '../../manager/health/findings/volume-record.ts';
import { NODE_ID } from '../api/bench.ts';
import { call } from './calls.ts';
import { testCluster, WORKER_ID } from './cluster.ts';

const owners = [{ service: 'db', slot: 1 }];
const generations = (stale: string, current: string) => [
  volumeRecord(stale, 'data', {
    formerOwners: owners,
    stamp: { id: 'x', state: State.SUPERSEDED },
  }),
  volumeRecord(current, 'data', { owners, stamp: { id: 'x', generation: 2, users: owners } }),
];

test('each copy is judged by the records and by what its node lists', async () => {
  const { store } = localStore(new VirtualClock());
  const records = [
    ...generations('a', 'b'),
    volumeRecord('c', 'data'),
    volumeRecord('a', 'vanished', { owners }),
    volumeRecord('a', '/srv/db', { owners }),
    volumeRecord('a', '/mnt/nfs', { stamp: { isRemote: true } }),
    volumeRecord('silent', 'far', { owners }),
    volumeRecord('gone', 'lost', { owners }),
    volumeRecord('gone', 'released', { isReleased: true }),
  ];
  await store.update((tx) => {
    for (const id of ['a', 'b', 'c', 'silent']) tx.create('node', Node.fromPartial({ id }));
    for (const record of records) tx.create('claim', record);
  });
  const listed = new Map([
    ['a', [{ Name: 'data' }, { Name: 'scratch' }]],
    ['b', [{ Name: 'data' }]],
    ['c', [{ Name: 'data' }]],
  ]);
  const copies = store.view((tx) => volumeCopies(tx, listed, 0));
  assert.deepEqual(copies.map(({ Node, Name, State }) => `${Node.ID}/${Name} ${State}`).sort(), [
    'a//srv/db owned',
    'a/data stale',
    'a/scratch unclaimed',
    'a/vanished missing',
    'b/data owned',
    'c/data unclaimed',
    'gone/lost node removed',
    'silent/far unreachable',
  ]);
  const { Home, Current, MayHaveUniqueWrites } = copies[0] ?? {};
  assert.deepEqual([Home, Current, MayHaveUniqueWrites], ['b', { Owner: 'db.1', Node: 'b' }, true]);
});

/** `host1` has a stale copy of `data`, and `host2` the current one. */
async function clusterWithCopies(t: TestContext) {
  const cluster = await testCluster(t);
  const { manager, worker } = cluster;
  for (const { node } of [manager, worker]) await node.engine.volumes.create({ name: 'data' });
  const { store } = manager.control.context;
  await store.batch(generations(NODE_ID, WORKER_ID), (tx, record) => tx.create('claim', record));
  const create = (...Env: string[]) =>
    call(cluster, 'POST', '/containers/create', {
      Image: 'alpine',
      Cmd: ['cat'],
      Env,
      HostConfig: { Binds: ['data:/data'] },
    });
  return { cluster, store, create };
}

test('a container goes to the current copy, or is refused', async (t) => {
  const { cluster, create } = await clusterWithCopies(t);
  assert.match((await create('constraint:node==host1')).text, /its copy of volume data is stale/);
  assert.equal((await create()).status, 201);
  assert.equal(cluster.worker.node.engine.list().length, 1);
  cluster.cut();
  assert.match((await create()).text, /volume data is on host2, which is unreachable/);
});

test('a bare name means the current copy, except for a removal', async (t) => {
  const { cluster, store } = await clusterWithCopies(t);
  assert.equal((await call(cluster, 'GET', '/volumes/data')).status, 200);
  assert.equal((await call(cluster, 'DELETE', '/volumes/data')).status, 409);
  await store.update((tx) => tx.remove('claim', `${WORKER_ID}/data`));
  const backup = await call(cluster, 'GET', '/volume-archive?volume=data');
  assert.match(backup.text, /only a stale copy.*host1\/data/);
});

test('an adoption needs the node of the copy, and reports what it superseded', async (t) => {
  const { cluster, store } = await clusterWithCopies(t);
  await store.update((tx) => {
    const node = tx.get('node', NODE_ID)!;
    tx.update('node', {
      ...node,
      description: { ...node.description!, featureLevel: FEATURE_LEVEL },
    });
  });
  const adopt = (Volume: string) => call(cluster, 'POST', '/volume-claims/adopt', { Volume });
  for (const bare of ['', 'data', '/srv/db']) assert.equal((await adopt(bare)).status, 400);
  assert.equal((await adopt('host1/nothing')).status, 404);
  assert.deepEqual((await adopt('host1/data')).json, {
    Volume: 'host1/data',
    Owners: ['db.1'],
    Superseded: ['host2/data'],
  });
});
