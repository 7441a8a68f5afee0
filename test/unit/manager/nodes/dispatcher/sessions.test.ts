import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import { privateKeyOf } from '../../../../../common/system/crypto/ed25519.ts';
import {
  peerIdOf,
  proveGossipIdentity,
} from '../../../../../common/system/crypto/gossip-identity.ts';
import type { SessionMessage } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { NetworkAttachment } from '../../../../../proto/gen/swarm/objects.ts';
import { NodeDescription, NodeState, TaskState } from '../../../../../proto/gen/swarm/types.ts';
import { settle } from '../../../../support/virtual-clock.ts';
import { type Harness, harness, Reader } from './harness.ts';
import { node, task } from './objects.ts';

const keyOf = (nodeId: string) => privateKeyOf(createHash('sha256').update(nodeId).digest());

/** How a node describes itself whose gossip key is that of `keyOwner`. */
function describe(nodeId: string, keyOwner = nodeId): NodeDescription {
  const key = keyOf(keyOwner);
  return NodeDescription.fromPartial({
    hostname: 'one',
    gossipPeerId: peerIdOf(key),
    gossipAddr: '10.0.0.1:7946',
    dataPathAddr: '10.0.0.1',
    gossipProof: proveGossipIdentity(key, { clusterId: 'cluster', nodeId }),
  });
}

async function register(
  world: Harness,
  nodeId = 'n1',
  description = describe(nodeId),
): Promise<Reader<SessionMessage>> {
  const reader = new Reader((signal) =>
    world.dispatcher.session({ nodeId, addr: '192.0.2.7' }, { description, sessionId: '' }, signal),
  );
  await settle();
  return reader;
}

const HOUR_MS = 3_600_000;
const caller = { nodeId: 'n1', addr: '' };

test('a registration makes the node ready and stores what it says of itself', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  assert.equal(session.messages.length, 1);
  const { status, description: stored } = world.node('n1');
  assert.equal(status?.state, NodeState.READY);
  assert.equal(status?.addr, '10.0.0.1');
  assert.equal(stored?.hostname, 'one');
  assert.deepEqual(session.last.gossipPeers, [
    {
      nodeId: 'n1',
      peerId: peerIdOf(keyOf('n1')),
      addr: '10.0.0.1:7946',
      dataPathAddr: '10.0.0.1',
      isManager: false,
      espNonce: Buffer.alloc(0),
      wireguardKey: Buffer.alloc(0),
    },
  ]);
  assert.equal(session.last.clusterId, 'cluster');
});

test('an unknown node and a stopped dispatcher are refused', async () => {
  const world = await harness([]);
  const before = await register(world);
  assert.match(String(before.error), /dispatcher is stopped/);
  await world.dispatcher.start();
  const unknown = await register(world);
  assert.match(String(unknown.error), /node n1 not registered/);
});

test('a second registration disconnects the first, and only the newest session counts', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const first = await register(world);
  const second = await register(world);
  await settle();
  assert.match(String(first.error), /registered again/);
  assert.equal(second.error, undefined);
  assert.throws(() => world.dispatcher.heartbeat(caller, first.last.sessionId), {
    message: 'session invalid',
    code: 'SWM_INVALID_ARGUMENT',
  });
  const { period } = world.dispatcher.heartbeat(caller, second.last.sessionId);
  const ms = (period?.seconds ?? 0) * 1000 + (period?.nanos ?? 0) / 1e6;
  assert.ok(ms >= 4_500 && ms <= 5_500, `${ms}`);
});

test('a node that registers too often has to wait', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  for (let i = 0; i < 4; i++) assert.equal((await register(world)).error, undefined);
  assert.match(String((await register(world)).error), /exceeded the rate limit/);
  await world.clock.advance(8_000);
  assert.equal((await register(world)).error, undefined);
});

test('a silent node is down after three periods, and its session is over', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  await world.clock.advance(13_000);
  assert.equal(world.node('n1').status?.state, NodeState.READY);
  await world.clock.advance(4_000);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
  assert.equal(world.node('n1').status?.message, 'heartbeat failure');
  assert.match(String(session.error), /node n1 missed its heartbeats/);
  assert.throws(() => world.dispatcher.heartbeat(caller, session.last.sessionId), /not registered/);
});

test('the period comes from the cluster', async () => {
  const world = await harness([node('n1')]);
  await world.store.update((tx) => {
    const [cluster] = tx.all('cluster');
    assert.ok(cluster?.spec);
    const heartbeatPeriod = { seconds: 60, nanos: 0 };
    tx.update('cluster', {
      ...cluster,
      spec: { ...cluster.spec, dispatcher: { heartbeatPeriod } },
    });
  });
  await world.dispatcher.start();
  await register(world);
  await world.clock.advance(150_000);
  assert.equal(world.node('n1').status?.state, NodeState.READY);
});

test('what heartbeats say of a node is in its status, which does not change with each', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  const messages: (string | undefined)[] = [];
  for (const conntrackFull of [true, false, false]) {
    world.dispatcher.heartbeat(caller, session.last.sessionId, { conntrackFull });
    await world.clock.advance(2_500);
    messages.push(world.node('n1').status?.message);
  }
  const full = 'its table of connections is full';
  assert.deepEqual(messages, [full, full, '']);
});

test('the unreachable peers of a heartbeat are stored if they exist, and cleared', async () => {
  const world = await harness([node('n1'), node('n2')]);
  await world.dispatcher.start();
  const { sessionId } = (await register(world)).last;
  world.dispatcher.heartbeat(caller, sessionId, { unreachablePeers: { ids: ['gone', 'n2'] } });
  await world.clock.advance(5_000);
  assert.deepEqual(world.node('n1').unreachablePeers, { ids: ['n2'] });
  world.dispatcher.heartbeat(caller, sessionId, {});
  await world.clock.advance(1_000);
  assert.equal(world.node('n1').unreachablePeers, undefined);
});

test('gossip shortens the grace of a silent node, and of that alone', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  world.dispatcher.reportGossip('n1', true, 'n2');
  for (let i = 0; i < 5; i++) {
    await world.clock.advance(4_000);
    world.dispatcher.heartbeat(caller, session.last.sessionId);
  }
  assert.equal(world.node('n1').status?.state, NodeState.READY, 'it beats, so it lives');
  await world.clock.advance(9_000);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
});

test('gossip that comes late ends the grace at once', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  await register(world);
  await world.clock.advance(9_000);
  assert.equal(world.node('n1').status?.state, NodeState.READY);
  world.dispatcher.reportGossip('n1', true, 'n2');
  await world.clock.advance(1);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
});

test('the gossip of the leader itself is heard, also what it said before', async () => {
  const world = await harness([node('n1'), node('n2')]);
  world.gossip.alive = { n1: false, n2: true };
  await world.dispatcher.start();
  await register(world, 'n1');
  await register(world, 'n2');
  await world.clock.advance(9_000);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
  assert.equal(world.node('n2').status?.state, NodeState.READY);
  world.gossip.changed('n2', false);
  await world.clock.advance(1);
  assert.equal(world.node('n2').status?.state, NodeState.DOWN);
});

test('gossip that takes its word back restores the grace', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  await register(world);
  world.dispatcher.reportGossip('n1', true, 'n2');
  world.dispatcher.reportGossip('n1', false, 'n2');
  await world.clock.advance(12_000);
  assert.equal(world.node('n1').status?.state, NodeState.READY);
});

test('a new leader does not know its nodes, and waits twice as long for them', async () => {
  const ready = { status: { state: NodeState.READY } };
  const world = await harness([node('n1', ready), node('n2', ready)]);
  await world.dispatcher.start();
  assert.equal(world.node('n1').status?.state, NodeState.UNKNOWN);
  assert.match(world.node('n1').status?.message ?? '', /leadership change/);
  await register(world, 'n2');
  assert.equal(world.node('n2').status?.state, NodeState.READY);
  await world.clock.advance(26_000);
  assert.equal(world.node('n1').status?.state, NodeState.UNKNOWN);
  await world.clock.advance(8_000);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
});

async function largeSwarm() {
  const ids = Array.from({ length: 1_000 }, (_, index) => `n${index}`);
  const world = await harness([]);
  await world.store.batch(ids, (tx, id) => {
    tx.create('node', node(id, { status: { state: NodeState.READY } }));
  });
  const down = () => ids.filter((id) => world.node(id).status?.state === NodeState.DOWN);
  return { down, ids, world };
}

test('a new leader waits longer for the nodes of a large swarm, unless gossip reports them dead', async () => {
  const { down, ids, world } = await largeSwarm();
  await world.dispatcher.start();
  world.gossip.changed('n7', false);
  await world.clock.advance(9_000);
  assert.deepEqual(down(), ['n7']);
  await world.clock.advance(61_000);
  assert.deepEqual(down(), ['n7']);
  await world.clock.advance(20_000);
  assert.equal(down().length, ids.length);
});

// Under overload, an agent may spend 20 s on one attempt to register again.
test('a silent node of a large swarm has a longer grace period', async () => {
  const { down, world } = await largeSwarm();
  await world.dispatcher.start();
  const { last } = await register(world, 'n1');
  world.dispatcher.heartbeat(caller, last.sessionId);
  await world.clock.advance(58_000);
  assert.deepEqual(down(), []);
  await world.clock.advance(14_000);
  assert.ok(down().includes('n1'));
});

test('the tasks of a node that is down for a day are given up, counted over leaders', async () => {
  const world = await almostOrphaned();
  await world.clock.advance(59 * 60_000);
  assert.equal(world.task('t1').status?.state, TaskState.RUNNING);
  await world.clock.advance(2 * 60_000);
  assert.equal(world.task('t1').status?.state, TaskState.ORPHANED);
});

test('a node that leaves is down at once, and its containers have no addresses', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  const runtime = { $case: 'attachment' as const, attachment: { containerId: 'c1' } };
  await world.put({ tasks: [task('t1', 'n1'), task('a1', 'n1', { spec: { runtime } })] });
  await world.dispatcher.leave(caller, session.last.sessionId);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
  assert.equal(world.task('a1').status?.state, TaskState.ORPHANED);
  assert.equal(world.task('t1').status?.state, TaskState.ASSIGNED);
});

test('a silent node is marked down although the first write is refused', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  await register(world);
  world.proposer.failAfter(0);
  await world.clock.advance(18_000);
  assert.equal(world.node('n1').status?.state, NodeState.DOWN);
});

test('a node that registers before the retry is not marked down', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  world.proposer.failAfter(0);
  while (!session.error) await world.clock.advance(100);
  await register(world);
  await world.clock.advance(5_000);
  assert.equal(world.node('n1').status?.state, NodeState.READY);
});

for (const refused of [0, 1]) {
  test(`a leave takes effect although write ${refused + 1} of 2 is refused`, async () => {
    const world = await harness([node('n1')]);
    await world.dispatcher.start();
    const session = await register(world);
    const runtime = { $case: 'attachment' as const, attachment: { containerId: 'c1' } };
    await world.put({ tasks: [task('a1', 'n1', { spec: { runtime } })] });
    world.proposer.failAfter(refused);
    const leaving = world.dispatcher.leave(caller, session.last.sessionId);
    await Promise.all([leaving, world.clock.advance(2_000)]);
    assert.equal(world.node('n1').status?.state, NodeState.DOWN);
    assert.equal(world.task('a1').status?.state, TaskState.ORPHANED);
  });
}

/** Node n1 has task t1, and has been down for 23 hours. */
async function almostOrphaned(): Promise<Harness> {
  const since = new Date(1_000_000 - 23 * HOUR_MS);
  const status = { state: NodeState.DOWN, message: 'heartbeat failure', since };
  const world = await harness([node('n1', { status })]);
  await world.put({ tasks: [task('t1', 'n1', { status: { state: TaskState.RUNNING } })] });
  await world.dispatcher.start();
  return world;
}

test('tasks are orphaned although the first write is refused', async () => {
  const world = await almostOrphaned();
  world.proposer.failAfter(0);
  await world.clock.advance(HOUR_MS + 2_000);
  assert.equal(world.task('t1').status?.state, TaskState.ORPHANED);
});

test('a refused registration does not prevent orphaning', async () => {
  const world = await almostOrphaned();
  assert.match(String((await register(world, 'n1', describe('n2'))).error), /valid proof/);
  await world.clock.advance(HOUR_MS);
  assert.equal(world.task('t1').status?.state, TaskState.ORPHANED);
});

test('a node whose registration is in flight after a day keeps its tasks', async () => {
  const world = await almostOrphaned();
  world.proposer.hold();
  await register(world);
  await world.clock.advance(HOUR_MS);
  world.proposer.release();
  await settle();
  assert.equal(world.node('n1').status?.state, NodeState.READY);
  assert.equal(world.task('t1').status?.state, TaskState.RUNNING);
});

test('a node that registers while it is being marked down keeps its tasks', async () => {
  const world = await harness([node('n1')]);
  await world.put({ tasks: [task('t1', 'n1', { status: { state: TaskState.RUNNING } })] });
  await world.dispatcher.start();
  await register(world);
  world.proposer.hold();
  while (world.proposer.inFlight === 0) await world.clock.advance(100);
  const session = await register(world);
  world.proposer.release();
  await settle();
  for (let ms = 0; ms < 25 * HOUR_MS; ms += 12_000) {
    await world.clock.advance(12_000);
    world.dispatcher.heartbeat(caller, session.last.sessionId);
  }
  assert.equal(world.node('n1').status?.state, NodeState.READY);
  assert.equal(world.task('t1').status?.state, TaskState.RUNNING);
});

test('a node that is removed is disconnected', async () => {
  const world = await harness([node('n1')]);
  await world.dispatcher.start();
  const session = await register(world);
  await world.store.update((tx) => tx.remove('node', 'n1'));
  await settle();
  assert.match(String(session.error), /was removed from the cluster/);
});

test('sessions hear of managers, peers, keys and their own node, and of nothing else', async () => {
  const world = await harness([node('n1'), node('n2')]);
  await world.dispatcher.start();
  const session = await register(world);
  await world.clock.advance(100);
  assert.equal(session.messages.length, 1);

  world.members.list = [
    {
      raftId: 7,
      nodeId: 'n1',
      addr: 'm:2377',
      learner: false,
      leader: true,
      reachable: true,
      self: true,
    },
  ];
  world.members.changed();
  await world.clock.advance(100);
  assert.equal(session.messages.length, 2);
  assert.deepEqual(session.last.managers, [{ peer: { nodeId: 'n1', addr: 'm:2377' }, weight: 10 }]);

  await register(world, 'n2');
  await world.clock.advance(100);
  assert.equal(session.last.gossipPeers.length, 2);
  const { length } = session.messages;

  await world.store.update((tx) => {
    const other = tx.get('node', 'n2');
    assert.ok(other);
    tx.update('node', {
      ...other,
      attachments: [NetworkAttachment.fromPartial({ addresses: ['10.0.0.9/24'] })],
    });
  });
  await world.clock.advance(100);
  assert.equal(session.messages.length, length, 'the attachments of others are not its business');
});

test('a node registers no gossip identity but its own', async () => {
  const world = await harness([node('n1'), node('n2')]);
  await world.dispatcher.start();
  const wireguardKey = Buffer.alloc(32, 1);
  await register(world, 'n1', { ...describe('n1'), wireguardKey });
  const refused: [NodeDescription, RegExp][] = [
    [{ ...describe('n2'), gossipPeerId: describe('n1').gossipPeerId }, /without a valid proof/],
    [{ ...describe('n1') }, /without a valid proof/],
    [describe('n2', 'n1'), /that belongs to node n1/],
    [{ ...describe('n2'), gossipPeerId: 'none' }, /"none" is not a valid gossip identity/],
    [{ ...describe('n2'), gossipAddr: 'none' }, /"none" is not a valid gossip address/],
    [{ ...describe('n2'), dataPathAddr: 'none' }, /"none" is not a valid data path address/],
    [{ ...describe('n2'), espNonce: Buffer.alloc(3) }, /nonce for encrypted networks has 3 bytes/],
    [{ ...describe('n2'), wireguardKey: Buffer.alloc(3) }, /its WireGuard key has 3 bytes/],
    [{ ...describe('n2'), wireguardKey }, /presented a WireGuard key that belongs to node n1/],
  ];
  for (const [description, reason] of refused) {
    await world.clock.advance(10_000);
    assert.match(String((await register(world, 'n2', description)).error), reason);
    assert.equal(world.node('n2').description, undefined);
  }
  await world.clock.advance(10_000);
  const session = await register(world, 'n2');
  await world.clock.advance(100);
  const peers = session.last.gossipPeers.map((peer) => [peer.nodeId, peer.peerId]);
  assert.deepEqual(
    peers,
    ['n1', 'n2'].map((id) => [id, peerIdOf(keyOf(id))]),
  );
});

test('a node of another family than the leader is refused, and told why', async () => {
  const world = await harness([node('leader'), node('n1')]);
  await world.dispatcher.start();
  await register(world, 'leader');
  const ipv6 = { gossipAddr: '[fd00::1]:7946', dataPathAddr: 'fd00::1' };
  const refused: [Partial<NodeDescription>, RegExp][] = [
    [ipv6, /of this swarm use IPv4, .* join with an IPv4 address for --advertise-addr/],
    [{ dataPathAddr: 'fd00::1' }, /for --data-path-addr/],
    [{ dataPathAddr: 'fd00:0::1' }, /is not a valid data path address/],
  ];
  for (const [own, reason] of refused) {
    assert.match(
      String((await register(world, 'n1', { ...describe('n1'), ...own })).error),
      reason,
    );
    await world.clock.advance(10_000);
  }
  assert.equal((await register(world, 'n1')).error, undefined);
});

test('of two nodes that had one address, the others encrypt for the later one', async () => {
  const world = await harness([node('n1'), node('n2')]);
  await world.dispatcher.start();
  const nonces = { n1: Buffer.alloc(16, 1), n2: Buffer.alloc(16, 2) };
  for (const id of ['n1', 'n2'] as const) {
    const wireguardKey = Buffer.concat([nonces[id], nonces[id]]);
    const own = { espNonce: nonces[id], wireguardKey };
    const session = await register(world, id, { ...describe(id), ...own });
    await world.clock.advance(100);
    const peer = session.last.gossipPeers.find(({ nodeId }) => nodeId === id);
    assert.deepEqual([peer?.espNonce, peer?.wireguardKey], Object.values(own));
  }
  assert.equal(world.node('n1').description?.espNonce.length, 0);
  assert.equal(world.node('n1').description?.wireguardKey.length, 0);
  assert.deepEqual(world.node('n2').description?.espNonce, nonces.n2);
});
