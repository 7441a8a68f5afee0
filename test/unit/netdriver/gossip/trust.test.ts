import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HostileNode } from './hostile-node.ts';
import { SimCluster } from './sim-cluster.ts';

const NET = 'net1';
const MINUTE = 60_000;

async function withHostile(seed: number, size: number) {
  const cluster = await SimCluster.start(seed, size, ['evil']);
  const evil = await HostileNode.start(cluster, [NET]);
  for (const gossip of cluster.nodes.values()) gossip.joinNetwork(NET);
  await cluster.clock.advance(500);
  return { cluster, evil };
}

const put = (cluster: SimCluster, nodeId: string, key: string, value = 'a') =>
  cluster.node(nodeId).put(NET, 'endpoints', key, Buffer.from(value));

test('a key is its owner’s: rows of two nodes with one key stand beside each other', async () => {
  const { cluster, evil } = await withHostile(1, 2);
  put(cluster, 'n0', 'e1');
  await cluster.clock.advance(500);
  evil.write({ networkId: NET, key: 'e1', version: 2 ** 50 });
  evil.write({ networkId: NET, key: 'e1', version: 2 ** 50, owner: 'n0' });
  await cluster.clock.advance(10_000);
  for (const id of ['n0', 'n1']) {
    assert.deepEqual(cluster.view(id, NET), ['e1=a@n0', 'e1=evil@evil'], id);
  }
  put(cluster, 'n0', 'e1', 'b');
  await cluster.clock.advance(500);
  assert.deepEqual(cluster.view('n1', NET), ['e1=b@n0', 'e1=evil@evil']);
  await cluster.stop();
});

test('a bad row in a message costs no other', async () => {
  const { cluster, evil } = await withHostile(3, 2);
  const row = { table: 'endpoints', owner: 'evil', deleting: false, version: 1 };
  const good = { ...row, networkId: NET, key: 'good', value: Buffer.from('1') };
  const rows = [
    { ...good, key: 'exact', version: 2 ** 60 },
    { ...good, key: 'table', table: 'other' },
    { ...good, key: 'k'.repeat(1_000) },
    { ...good, key: 'long', value: Buffer.alloc(100_000) },
    good,
  ].map((each) => ({ type: 'row' as const, row: each, signed: true }));
  const garbage = { type: 'bytes' as const, bytes: Buffer.alloc(100, 7) };
  evil.send({ type: 'rows', topic: `net/${NET}`, rows: [garbage, ...rows] });
  await cluster.clock.advance(500);
  assert.deepEqual(cluster.view('n0', NET), ['good=1@evil']);
  await cluster.stop();
});

test('a row that its owner has not signed is not passed on', async () => {
  const { cluster, evil } = await withHostile(9, 2);
  const row = {
    networkId: NET,
    table: 'endpoints',
    key: 'e1',
    owner: 'evil',

    version: 1,
  };
  const unsigned = { ...row, deleting: false, value: Buffer.from('1') };
  const rows = [{ type: 'row' as const, row: unsigned, signed: false }];
  const request = { networks: [], leaving: false, ownOnly: false };
  evil.send({ type: 'sync', to: 'n0', request, members: [], rows });
  await cluster.clock.advance(100);
  assert.deepEqual(cluster.view('n0', NET), ['e1=1@evil']);
  await cluster.clock.advance(30_000);
  for (const id of ['n0', 'n1']) assert.deepEqual(cluster.view(id, NET), [], id);
  await cluster.stop();
});

test('nobody can bring back what its owner removed, however much later', async () => {
  const { cluster, evil } = await withHostile(4, 3);
  put(cluster, 'n0', 'stays');
  put(cluster, 'n0', 'goes');
  await cluster.clock.advance(MINUTE);
  cluster.node('n0').remove(NET, 'endpoints', 'goes');
  const seen: unknown[] = [];
  cluster.node('n1').subscribe((_, changes) => seen.push(...changes.map(({ value }) => value)));
  for (let minutes = 0; minutes < 40; minutes += 4) {
    await cluster.clock.advance(4 * MINUTE);
    evil.replay(NET);
  }
  await cluster.clock.advance(MINUTE);
  assert.deepEqual(seen, [undefined]);
  assert.deepEqual(cluster.view('n1', NET), ['stays=a@n0']);
  await cluster.stop();
});

test('one node cannot fill the memory of the others', async () => {
  const { cluster, evil } = await withHostile(5, 2);
  put(cluster, 'n0', 'e1');
  for (let i = 0; i < 400; i++) {
    evil.write({ networkId: NET, key: `e${i}`, value: Buffer.alloc(60_000) });
    if (i % 20 === 0) await cluster.clock.advance(100);
  }
  await cluster.clock.advance(10_000);
  const rows = cluster.node('n1').rows(NET, 'endpoints');
  assert.ok(rows.length > 100 && rows.length < 140, `${rows.length} rows of 60 kB`);
  assert.ok(rows.some((row) => row.owner === 'n0'));
  await cluster.stop();
});

test('a hostile helper cannot make a dead node seem alive', async () => {
  const { cluster, evil } = await withHostile(6, 2);
  evil.answers = [
    { type: 'probe', to: 'n0', probe: { target: '', challenge: Buffer.alloc(64), hops: 0 } },
  ];
  await cluster.crash('n1');
  const isDead = () =>
    cluster
      .node('n0')
      .members()
      .some((member) => member.nodeId === 'n1' && !member.alive);
  await cluster.clock.until(isDead, 8_000);
  await cluster.stop();
});

test('who returns from a partition and believes all others dead harms nobody', async () => {
  const { cluster } = await withHostile(7, 5);
  put(cluster, 'n0', 'e1');
  await cluster.clock.advance(500);
  cluster.network.moveTo(1, 'n4');
  await cluster.clock.advance(MINUTE);
  const judged: string[] = [];
  for (const id of ['n0', 'n1', 'n2', 'n3']) {
    cluster.node(id).onMembers((nodeId, alive) => judged.push(`${nodeId} ${alive}`));
  }
  cluster.network.moveTo(0, 'n4');
  await cluster.clock.until(() => cluster.view('n4', NET).length === 1, 2_000);
  await cluster.clock.advance(MINUTE);
  assert.deepEqual(judged, Array(4).fill('n4 true'));
  await cluster.stop();
});

test('a peer that managers should not have let in costs no other', async () => {
  const cluster = await SimCluster.start(8, 2);
  const [first, second] = cluster.peers;
  assert.ok(first && second);
  const gossip = cluster.node('n0');
  gossip.setPeers([
    { ...first, nodeId: 'bad1', peerId: 'none' },
    first,
    { ...first, nodeId: 'bad2' },
    { ...first, nodeId: 'bad3', addr: 'none' },
    second,
  ]);
  assert.deepEqual(
    gossip.members().map((member) => member.nodeId),
    ['n0', 'n1'],
  );
  await cluster.stop();
});
