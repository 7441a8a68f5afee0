import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { SyncRequest } from '../../../../proto/gen/swarm/gossip.ts';
import { SimCluster } from './sim-cluster.ts';

const NET = 'net1';

/** n0 is the manager, and has no task on the network. */
async function clusterOf(t: TestContext, size: number) {
  const cluster = await SimCluster.start(size, size);
  t.after(() => cluster.stop());
  const peers = cluster.peers.map((peer) => ({ ...peer, isManager: peer.nodeId === 'n0' }));
  const downs: string[] = [];
  for (const [nodeId, gossip] of cluster.nodes) {
    gossip.setPeers(peers);
    gossip.onMembers((other, alive) => alive || downs.push(`${nodeId}: ${other}`));
    if (nodeId !== 'n0') gossip.joinNetwork(NET);
  }
  await cluster.clock.advance(1_000);
  const workers = [...cluster.nodes.keys()].slice(1);
  let version = 0;
  /** A draining task waits at least 500 ms for the other nodes. */
  const spreads = async (owner: string, networkId = NET) => {
    const value = String(++version);
    cluster.node(owner).put(networkId, 'endpoints', 'task', Buffer.from(value));
    await cluster.clock.advance(300);
    const missing = workers.filter(
      (id) => !cluster.view(id, networkId).includes(`task=${value}@${owner}`),
    );
    assert.deepEqual(missing, []);
  };
  const blockWorkers = (options = {}) => {
    for (const a of workers)
      for (const b of workers) if (a < b) cluster.network.block(a, b, options);
  };
  return { cluster, downs, spreads, blockWorkers };
}

test('two blocked workers exchange endpoints through the manager, which warns of them', async (t) => {
  const { blockWorkers, cluster, downs, spreads } = await clusterOf(t, 3);
  blockWorkers();
  await cluster.clock.advance(20_000);
  for (let i = 0; i < 20; i++) await spreads(i % 2 ? 'n1' : 'n2');
  for (const nodeId of ['n1', 'n2']) cluster.node(nodeId).joinNetwork('later');
  await cluster.clock.advance(300);
  await spreads('n1', 'later');
  assert.deepEqual(downs, []);
  for (const gossip of cluster.nodes.values()) {
    assert.equal(gossip.warnings().length, 1);
    assert.match(gossip.warnings()[0] ?? '', /nodes n1 .* and n2 .* Allow 7946\/tcp/);
  }
  cluster.network.unblock();
  await cluster.clock.advance(8_000);
  assert.deepEqual(
    [...cluster.nodes.values()].flatMap((gossip) => gossip.warnings()),
    [],
  );
});

test('workers that reach only the manager stay alive, at a bounded cost per node', async (t) => {
  const { blockWorkers, cluster, downs, spreads } = await clusterOf(t, 8);
  blockWorkers();
  await cluster.clock.advance(8_000);
  await spreads('n5');
  assert.deepEqual(downs, []);
  const before = cluster.network.requests;
  await cluster.clock.advance(5_000);
  // Five probes a second: each direct, to the relay, and from the relay. The rest is anti-entropy.
  assert.ok((cluster.network.requests - before) / 5 / 8 < 16);
});

test('endpoints cross two relays', async (t) => {
  const { cluster, spreads } = await clusterOf(t, 4);
  for (const [a, b] of ['n1 n2', 'n1 n3', 'n0 n3'].map((pair) => pair.split(' ')))
    cluster.network.block(a!, b!);
  await cluster.clock.advance(15_000);
  await spreads('n1');
  await spreads('n3');
});

test('peers with a request connection but no gossipsub get pushes', async (t) => {
  const { blockWorkers, cluster, spreads } = await clusterOf(t, 7);
  blockWorkers({ pubsubOnly: true });
  await spreads('n1');
  await cluster.clock.advance(11_000);
  assert.equal(cluster.node('n1').warnings().length, 5);
  assert.equal(
    cluster.node('n0').warnings().at(-1),
    'Gossip is blocked between 5 more pairs of nodes.',
  );
});

test('a relayed node is marked down when it fails, and returns through the relay', async (t) => {
  const { blockWorkers, cluster, downs, spreads } = await clusterOf(t, 3);
  blockWorkers();
  await cluster.clock.advance(10_000);
  cluster.network.unplug('n2');
  await cluster.clock.until(() => downs.includes('n1: n2'), 4_000);
  cluster.network.plug('n2');
  await cluster.clock.advance(5_000);
  await spreads('n2');
});

test('a node whose data path is blocked too is marked down', async (t) => {
  const { blockWorkers, cluster, downs } = await clusterOf(t, 3);
  cluster.node('n1').checkDataPathWith(async () => false);
  blockWorkers();
  await cluster.clock.advance(10_000);
  assert.deepEqual(downs, ['n1: n2']);
});

test('a relay passes on no goodbye, and refuses a request past the hop limit', async (t) => {
  const { cluster, downs } = await clusterOf(t, 3);
  const send = async (request: Partial<SyncRequest>) => {
    const data = SyncRequest.encode(SyncRequest.create({ targets: ['n2'], ...request })).finish();
    const sent = cluster.network.request(
      'n1',
      'n0',
      '/swarm/sync/1',
      data,
      new AbortController().signal,
    );
    const outcome = sent.then(() => 'relayed', String);
    await cluster.clock.advance(100);
    return outcome;
  };
  assert.equal(await send({ leaving: true }), 'relayed');
  assert.deepEqual(downs, []);
  assert.match(await send({ hops: 3 }), /too many relay hops/);
});
