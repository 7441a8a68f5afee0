import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { credentials, Server, ServerCredentials, type ServerDuplexStream } from '@grpc/grpc-js';
import { EntryType, type Message, MessageType } from 'raft-ts';
import { silentLogger } from '../../../../../common/log/logger.ts';
import { Peer } from '../../../../../manager/consensus/transport/peer.ts';
import {
  type RaftMessageBatch,
  type RaftServer,
  RaftService,
  type RaftStreamAck,
} from '../../../../../proto/gen/swarm/raft.ts';
import { onEnd } from '../../../../support/cleanup.ts';
import { eventually } from '../../../../support/eventually.ts';
import { LOOPBACK } from '../../../../support/loopback.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';
import { VirtualClock } from '../../../../support/virtual-clock.ts';

/** A peer, and the other end of its streams. */
async function connected(t: TestContext) {
  const calls: ServerDuplexStream<RaftMessageBatch, RaftStreamAck>[] = [];
  const server = new Server();
  const raft: Partial<RaftServer> = { streamMessages: (call) => void calls.push(call) };
  server.addService(RaftService, raft as RaftServer);
  onEnd(t, () => server.forceShutdown());
  const port = await new Promise<number>((resolve, reject) => {
    const insecure = ServerCredentials.createInsecure();
    server.bindAsync(`${LOOPBACK}:0`, insecure, (error, at) =>
      error ? reject(error) : resolve(at),
    );
  });
  const clock = new VirtualClock();
  const nothing = () => undefined;
  const peer = new Peer(
    {
      clock,
      random: seededRandom(1),
      logger: silentLogger,
      dial: () => ({ credentials: credentials.createInsecure() }),
    },
    {
      raftId: 2,
      nodeId: 'm2',
      addr: `${LOOPBACK}:${port}`,
      self: { raftId: 1, addr: `${LOOPBACK}:1` },
      events: { reachability: nothing, unreachable: nothing, refused: nothing, removed: nothing },
    },
  );
  onEnd(t, () => peer.close());
  await eventually(() => assert.equal(calls.length, 1));
  return { clock, peer, calls };
}

test('a peer that is slow to answer gets more time with each attempt', async (t) => {
  const { clock, peer, calls } = await connected(t);
  clock.pass(3_000);
  await eventually(() => assert.ok(calls[0]?.cancelled));
  await eventually(() => {
    clock.pass(50);
    assert.equal(calls.length, 2);
  });
  clock.pass(4_000);
  calls[1]?.write({});
  await eventually(() => assert.ok(peer.up));
});

test('a commit notification travels with the next entry, before a heartbeat, or after a delay', async (t) => {
  const { clock, peer, calls } = await connected(t);
  const received: string[] = [];
  calls[0]?.on('data', ({ messages }: RaftMessageBatch) => {
    for (const { index, commit, entries } of messages) {
      received.push(`${entries.length} after ${index}, committed ${commit}`);
    }
  });
  calls[0]?.write({});
  await eventually(() => assert.ok(peer.up));
  const send = (index: number, commit: number, count: number) => {
    peer.send(append(index, commit, count));
    peer.flush();
  };

  send(1, 1, 0);
  send(1, 1, 1);
  await eventually(() => assert.deepEqual(received, ['1 after 1, committed 1']));
  send(2, 2, 0);
  peer.send({ ...append(0, 2, 0), type: MessageType.Heartbeat });
  peer.flush();
  await eventually(() => assert.equal(received[1], '0 after 2, committed 2'));
  send(3, 3, 0);
  clock.pass(10);
  await eventually(() => assert.equal(received[3], '0 after 3, committed 3'));
  // A later notification replaces a delayed one, and keeps its deadline.
  send(5, 4, 0);
  clock.pass(9);
  send(5, 5, 0);
  clock.pass(1);
  await eventually(() => assert.deepEqual(received.slice(4), ['0 after 5, committed 5']));
});

function append(index: number, commit: number, count: number): Message {
  const entries = Array.from({ length: count }, (_, i) => {
    return { term: 1, index: index + 1 + i, type: EntryType.Normal, data: Buffer.from('x') };
  });
  const none = { vote: 0, reject: false, rejectHint: 0 };
  const sender = { from: 1, to: 2, term: 1, logTerm: 1 };
  return { type: MessageType.App, ...sender, ...none, index, commit, entries };
}
