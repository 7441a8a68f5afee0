import assert from 'node:assert/strict';
import { after, before, describe, test } from 'node:test';
import { FULL_MESH_MAX } from '../../../../../netdriver/gossip/constants.ts';
import { SyncRequest } from '../../../../../proto/gen/swarm/gossip.ts';
import { INGRESS, LargeCluster, type SimNode } from './large-cluster.ts';

const VALUE = Buffer.from('value');

describe('a cluster too large for a full mesh', () => {
  let cluster: LargeCluster;
  const node = (index: number) => cluster.nodes[index] as SimNode;
  const total = (quantity: 'bytes' | 'messages') =>
    cluster.nodes.reduce((sum, { host }) => sum + host.traffic[quantity], 0);
  const strangerTo = (one: SimNode) =>
    cluster.nodes.find((other) => other !== one && !other.transport.isConnected(one.nodeId))!;

  before(async () => {
    cluster = await LargeCluster.start(1, FULL_MESH_MAX + 2);
    await cluster.clock.advance(10_000);
  });
  after(() => cluster.stop());

  test('at rest a node has few peers, and sends a few small messages', async () => {
    const [bytes, messages] = [total('bytes'), total('messages')];
    await cluster.clock.advance(5_000);
    const nodeSeconds = 5 * cluster.nodes.length;
    assert.ok((total('messages') - messages) / nodeSeconds < 5.5, 'messages');
    assert.ok((total('bytes') - bytes) / nodeSeconds < 100, 'bytes');
    for (const { transport } of cluster.nodes) {
      const peers = cluster.nodes.filter(({ nodeId }) => transport.isConnected(nodeId));
      assert.ok(peers.length < 28, `${peers.length} peers`);
    }
  });

  test('two nodes that share a network connect, however they rank', async () => {
    const pair = [node(5), strangerTo(node(5))];
    for (const { gossip } of pair) gossip.joinNetwork('private');
    node(5).gossip.put('private', 'endpoints', 'first', VALUE);
    await cluster.untilSpread(node(5), 'first', 3_000, pair);
    node(5).gossip.put('private', 'endpoints', 'second', VALUE);
    await cluster.untilSpread(node(5), 'second', 300, pair);
  });

  test('anti-entropy repairs a lost entry without sending the whole table', async () => {
    node(6).transport.captured = [];
    node(6).gossip.put(INGRESS, 'endpoints', 'lost', VALUE);
    const spread = cluster.untilSpread(node(6), 'lost', 60_000);
    const bytes = total('bytes');
    await spread;
    node(6).transport.captured = undefined;
    assert.ok((total('bytes') - bytes) / cluster.nodes.length < 6_000, 'bytes');
  });

  test('a node that stalls briefly refutes, and is not dialled by all', async () => {
    // Only a stall that begins just before a probe is reported, so several nodes stall repeatedly.
    for (const { host } of cluster.nodes.slice(20, 26)) {
      for (let i = 0; i < 4; i++) {
        const before = host.traffic.handshakes;
        host.freeze();
        await cluster.clock.advance(720);
        host.thaw();
        await cluster.clock.advance(600);
        // Two monitors and their three helpers each may dial it.
        const handshakes = host.traffic.handshakes - before;
        assert.ok(handshakes <= 8, `${handshakes} handshakes`);
      }
    }
    assert.equal(cluster.verdicts, 0);
  });

  test('all mark a frozen node down, a newcomer too, and all see it return', async () => {
    node(8).host.freeze();
    await cluster.untilSeen(node(8), 'down', 3_300);
    assert.equal(cluster.verdicts, cluster.nodes.length - 1);
    await cluster.join();
    await cluster.untilSeen(node(8), 'down', 5_000);
    node(8).host.thaw();
    await cluster.untilSeen(node(8), 'up', 3_000);
  });

  test('what a newcomer publishes before it is connected reaches all', async () => {
    cluster.lan.handshakeMs = 300;
    const newcomer = await cluster.join();
    await cluster.untilSpread(newcomer, newcomer.nodeId, 1_500);
    cluster.lan.handshakeMs = 10;
  });

  test('all mark a killed daemon down within a second, and see it restart', async () => {
    const victim = node(9);
    await cluster.kill(victim);
    await cluster.untilSeen(victim, 'down', 1_000);
    await cluster.untilSeen(await cluster.restart(victim), 'up', 3_000);
  });

  test('a request from a peer that is not a neighbour causes no announcement', async () => {
    const { nodeId, transport } = strangerTo(node(11));
    const data = SyncRequest.encode(SyncRequest.create({ wasDown: true })).finish();
    const { signal } = new AbortController();
    const published: { topic: string; data: Buffer }[] = [];
    transport.captured = published;
    const response = node(11).transport.request(nodeId, '/swarm/sync/1', data, signal);
    await cluster.clock.advance(500);
    await response;
    transport.captured = undefined;
    assert.equal(published.length, 0);
  });

  test('a connection for one request is closed when idle', async () => {
    const { nodeId } = strangerTo(node(10));
    const { signal } = new AbortController();
    const { transport } = node(10);
    void transport.request(nodeId, '/swarm/probe/1', new Uint8Array(), signal);
    await cluster.clock.until(() => transport.isConnected(nodeId), 100);
    await cluster.clock.until(() => !transport.isConnected(nodeId), 31_000);
  });
});
