import assert from 'node:assert/strict';
import { randomBytes } from 'node:crypto';
import { Duplex, PassThrough } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { privateKeyOf } from '../../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../../common/system/crypto/gossip-identity.ts';
import { REQUEST_BYTES_MAX } from '../../../../netdriver/gossip/constants.ts';
import {
  createGossip,
  type Gossip,
  ManagerTunnels,
  MemberLinks,
} from '../../../../netdriver/gossip/index.ts';
import { MemberSockets } from '../../../../netdriver/gossip/transport/member-sockets.ts';
import { TlsTransport } from '../../../../netdriver/gossip/transport/tls-transport.ts';
import { GossipPeer } from '../../../../proto/gen/swarm/dispatcher.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { freeAddr, LOOPBACK } from '../../../support/loopback.ts';

const NET = 'net1';
/** Twice the time of anti-entropy, with room for a machine under load. */
const PATIENCE_MS = 30_000;

interface Started {
  readonly nodeId: string;
  readonly peerId: string;
  readonly addr: string;
  readonly gossip: Gossip;
}

async function startNode(nodeId: string, tunnels = new ManagerTunnels()): Promise<Started> {
  const gossipKey = randomBytes(32);
  const addr = await freeAddr();
  const gossip = createGossip(
    { clock: systemClock, random: systemRandom, logger: silentLogger },
    { tunnels },
  );
  await gossip.start({
    nodeId,
    gossipKey,
    gossipListen: addr,
    advertiseAddr: LOOPBACK,
    dataPathAddr: LOOPBACK,
    dataPathPort: 4789,
  });
  return { nodeId, peerId: peerIdOf(privateKeyOf(gossipKey)), addr, gossip };
}

interface StartedTransport {
  readonly links: MemberLinks;
  readonly transport: TlsTransport;
  readonly peer: GossipPeer;
}

async function startTransport(nodeId: string, listen?: string): Promise<StartedTransport> {
  const gossipKey = randomBytes(32);
  const addr = listen ?? (await freeAddr());
  const identity = {
    nodeId,
    gossipKey,
    gossipListen: addr,
    advertiseAddr: LOOPBACK,
    dataPathAddr: LOOPBACK,
    dataPathPort: 4789,
  };
  const links = new MemberLinks();
  const components = { clock: systemClock, random: systemRandom, logger: silentLogger, links };
  const transport = new TlsTransport(components, { identity });
  await transport.start({
    message: () => {},
    request: async (_protocol, _from, data) => data,
    connected: () => {},
    disconnected: () => {},
  });
  const peer = {
    nodeId,
    peerId: peerIdOf(privateKeyOf(gossipKey)),
    addr,
    dataPathAddr: LOOPBACK,
    isManager: true,
    espNonce: Buffer.alloc(0),
    wireguardKey: Buffer.alloc(0),
  };
  return { links, transport, peer };
}

function introduce(nodes: readonly Started[], members: readonly Started[]): void {
  const peers = members.map(({ nodeId, peerId, addr }) => ({
    nodeId,
    peerId,
    addr,
    dataPathAddr: LOOPBACK,
    isManager: false,
    espNonce: Buffer.alloc(0),
    wireguardKey: Buffer.alloc(0),
  }));
  for (const node of nodes) node.gossip.setPeers(peers);
}

const keys = (node: Started) =>
  node.gossip
    .rows(NET, 'endpoints')
    .map((row) => row.key)
    .sort();

test('where it cannot listen it says why, in one line', async (t) => {
  const { transport, peer } = await startTransport('n1');
  onEnd(t, () => transport.stop());
  await assert.rejects(startTransport('n2', peer.addr), {
    code: 'SWM_FAILED_PRECONDITION',
    message: `gossip cannot listen on ${peer.addr}: another process already listens there`,
  });
  await assert.rejects(startTransport('n3', '192.0.2.1:7946'), {
    message: 'gossip cannot listen on 192.0.2.1:7946: the address is not assigned to this host',
  });
});

test('three nodes over TLS share rows, and a non-member gets nothing', async (t) => {
  const nodes = await Promise.all(['a', 'b', 'c'].map((nodeId) => startNode(nodeId)));
  const stranger = await startNode('x');
  onEnd(t, () => Promise.all([...nodes, stranger].map((node) => node.gossip.stop())));
  introduce(nodes, nodes);
  introduce([stranger], [...nodes, stranger]);
  for (const node of [...nodes, stranger]) node.gossip.joinNetwork(NET);
  const [a, b, c] = nodes as [Started, Started, Started];
  a.gossip.put(NET, 'endpoints', 'e1', Buffer.from('1'));
  await eventually(() => assert.deepEqual([keys(b), keys(c)], [['e1'], ['e1']]), PATIENCE_MS);
  stranger.gossip.put(NET, 'endpoints', 'evil', Buffer.from('1'));
  b.gossip.put(NET, 'endpoints', 'e2', Buffer.from('2'));
  await eventually(
    () =>
      assert.deepEqual(
        [keys(a), keys(c)],
        [
          ['e1', 'e2'],
          ['e1', 'e2'],
        ],
      ),
    PATIENCE_MS,
  );
  assert.deepEqual(keys(stranger), ['evil']);
  a.gossip.remove(NET, 'endpoints', 'e1');
  await eventually(() => assert.deepEqual([keys(b), keys(c)], [['e2'], ['e2']]), PATIENCE_MS);
});

test('a node that says goodbye is gone at once, with its rows', async (t) => {
  const nodes = await Promise.all(['a', 'b'].map((nodeId) => startNode(nodeId)));
  const [a, b] = nodes as [Started, Started];
  onEnd(t, () => a.gossip.stop());
  introduce(nodes, nodes);
  for (const node of nodes) node.gossip.joinNetwork(NET);
  b.gossip.put(NET, 'endpoints', 'e1', Buffer.from('1'));
  await eventually(() => assert.deepEqual(keys(a), ['e1']), PATIENCE_MS);
  await b.gossip.stop();
  await eventually(() => assert.deepEqual(keys(a), []), PATIENCE_MS);
});

test('a connection that breaks under a request ends the request, and another one is made', async (t) => {
  const nodes = await Promise.all(['a', 'b'].map((nodeId) => startTransport(nodeId)));
  const [a, b] = nodes as [StartedTransport, StartedTransport];
  onEnd(t, () => Promise.all(nodes.map((node) => node.transport.stop())));
  for (const node of nodes) node.transport.setPeers(nodes.map((other) => other.peer));
  a.transport.setNeighbours(new Set(['b']));
  await eventually(() => assert.equal(a.transport.isConnected('b'), true));
  const request = a.transport.request(
    'b',
    '/swarm/probe/1',
    Buffer.from('x'),
    AbortSignal.timeout(5_000),
  );
  a.transport.disconnect('b');
  await assert.rejects(request);
  await eventually(() => assert.equal(b.transport.isConnected('a'), true));
  const again = await eventually(() =>
    a.transport.request('b', '/swarm/probe/1', Buffer.from('x'), AbortSignal.timeout(1_000)),
  );
  assert.equal(Buffer.from(again).toString(), 'x');
});

test('small questions do not wait for the answers to large ones', async (t) => {
  const nodes = await Promise.all(['a', 'b'].map((nodeId) => startTransport(nodeId)));
  const [a, b] = nodes as [StartedTransport, StartedTransport];
  onEnd(t, () => Promise.all(nodes.map((node) => node.transport.stop())));
  a.transport.setPeers([b.peer]);
  b.transport.setPeers([a.peer]);
  const signal = AbortSignal.timeout(PATIENCE_MS);
  const questions = [REQUEST_BYTES_MAX, 0, 1, 100_000].map((length) => randomBytes(length));
  const answers = await Promise.all(
    questions.map((data) => a.transport.request('b', '/swarm/sync/1', data, signal)),
  );
  for (const [i, data] of questions.entries()) assert.ok(data.equals(answers[i]!));
  // Nobody reads more than that; the connection ends, and the next one is as good.
  const tooLong = Buffer.alloc(REQUEST_BYTES_MAX + 1);
  await assert.rejects(a.transport.request('b', '/swarm/sync/1', tooLong, signal));
  const after = await eventually(() =>
    a.transport.request('b', '/swarm/probe/1', Buffer.from('x'), signal),
  );
  assert.equal(Buffer.from(after).toString(), 'x');
});

test('members have connections of their own, until one is a manager no longer', async (t) => {
  const a = await startTransport('a');
  const b = await startTransport('b');
  onEnd(t, () => Promise.all([a.transport.stop(), b.transport.stop()]));
  for (const { transport } of [a, b]) transport.setPeers([a.peer, b.peer]);
  const { signal } = new AbortController();
  const dial = (nodeId: string) => a.links.dial(nodeId, 'swarm-engine/1', signal);
  await assert.rejects(dial('b'), {
    code: 'SWM_UNAVAILABLE',
    message: 'node b is unreachable: the peer rejected this type of connection',
  });
  await assert.rejects(dial('c'), /the peer is not a swarm member/);

  b.links.serve('swarm-engine/1', (peer, connection) => {
    connection.end(`${peer.nodeId} is ${peer.isManager ? 'a manager' : 'none'}`);
  });
  assert.equal(await text(await dial('b')), 'a is a manager');
  b.links.serve('swarm-engine/1', () => {});
  await a.transport.request('b', '/swarm/probe/1', Buffer.from('x'), signal);
  const open = await dial('b');
  b.transport.setPeers([{ ...a.peer, isManager: false }, b.peer]);
  assert.equal(await text(open), '');
  assert.equal(b.transport.isConnected('a'), true);
});

test('a worker has so many connections of its own, and no more', async (t) => {
  const [a, b] = [await startTransport('a'), await startTransport('b')];
  onEnd(t, () => Promise.all([a.transport.stop(), b.transport.stop()]));
  a.transport.setPeers([b.peer]);
  b.transport.setPeers([{ ...a.peer, isManager: false }]);
  b.links.serve('swarm-images/1', () => {});
  const { signal } = new AbortController();
  const dial = () => a.links.dial('b', 'swarm-images/1', signal);
  const open = [];
  while (open.length < 256) open.push(await dial());
  await assert.rejects(dial(), /the peer rejected this type of connection/);
  open[0]?.destroy();
  await eventually(dial);
});

test('who dials is told when it is no member there, or when another node is', async (t) => {
  const open = new AbortController().signal;
  const known = await startSockets(t, () => true);
  const closed = await startSockets(t, () => false);
  await assert.rejects(known.sockets.dial(closed, 'swarm-requests/1', open), {
    message: 'the peer rejected this type of connection',
  });
  const impostor = { peerId: closed.peerId, addr: known.addr };
  await assert.rejects(closed.sockets.dial(impostor, 'swarm-requests/1', open), {
    message: `a different node is listening at ${known.addr}`,
  });
  const socket = await closed.sockets.dial(known, 'swarm-requests/1', open);
  assert.equal(socket.getProtocol(), 'TLSv1.3');
  assert.deepEqual(known.accepted, [[closed.peerId, 'swarm-requests/1']]);
});

async function startSockets(t: TestContext, admits: (peerId: string) => boolean) {
  const gossipKey = randomBytes(32);
  const accepted: [string, string][] = [];
  const addr = await freeAddr();
  const sockets = new MemberSockets({
    gossipKey,
    listen: addr,
    admits,
    accept: (peerId, purpose) => accepted.push([peerId, purpose]),
    onRefused: () => undefined,
  });
  await sockets.listen();
  onEnd(t, () => sockets.close());
  return { sockets, accepted, addr, peerId: peerIdOf(privateKeyOf(gossipKey)) };
}

test('with the gossip port closed everywhere, workers exchange entries through tunnels to the manager', async (t) => {
  const server = new ManagerTunnels();
  const nodes = [await startNode('manager', server)];
  for (const nodeId of ['w1', 'w2']) {
    const tunnels = new ManagerTunnels();
    tunnels.dialWith(async () => {
      const [up, down] = [new PassThrough(), new PassThrough()];
      const end = (readable: PassThrough, writable: PassThrough) =>
        Duplex.from({ readable, writable }).on('error', () => {});
      server.accept(nodeId, end(up, down));
      return end(down, up);
    });
    nodes.push(await startNode(nodeId, tunnels));
  }
  const addr = await freeAddr();
  const peers = nodes.map(({ nodeId, peerId }) =>
    GossipPeer.fromPartial({ nodeId, peerId, addr, isManager: nodeId === 'manager' }),
  );
  for (const { gossip } of nodes) {
    onEnd(t, () => gossip.stop({ leave: false }));
    gossip.setPeers(peers);
  }
  for (const { gossip, nodeId } of nodes.slice(1)) {
    gossip.joinNetwork(NET);
    gossip.put(NET, 'endpoints', nodeId, Buffer.from('up'));
  }
  for (const node of nodes.slice(1))
    await eventually(() => assert.deepEqual(keys(node), ['w1', 'w2']));
});
