import assert from 'node:assert/strict';
import { test } from 'node:test';
import { randomInt } from '../../../../../common/base/random.ts';
import { PeerList } from '../../../../../manager/nodes/dispatcher/peer-list.ts';
import { GossipPeer, PeerListUpdate } from '../../../../../proto/gen/swarm/dispatcher.ts';
import { KnownPeers } from '../../../../../worker/agent/session/known-peers.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';

const peer = (number: number, port = 7946) =>
  GossipPeer.fromPartial({ nodeId: `n${1000 + number}`, addr: `10.0.0.${number}:${port}` });
const peers = (count: number) => Array.from({ length: count }, (_, i) => peer(i));
const message = (peerListUpdate: Buffer) => ({ gossipPeers: [], peerListUpdate });

test("an agent's list follows the leader's through additions, changes, removals and skipped versions", () => {
  const random = seededRandom(1);
  const known = new KnownPeers();
  let list = new PeerList(peers(5));
  let sent = list;
  known.apply(message(list.updateFromDigest(known.digest)));
  for (let step = 0; step < 300; step++) {
    const present = peers(20).flatMap((_, i) =>
      random.float() < 0.7 ? peer(i, randomInt(random, 1, 2)) : [],
    );
    list = list.with(present);
    if (random.float() < 0.3) continue;
    assert.deepEqual(known.apply(message(list.updateFrom(sent))), present);
    sent = list;
  }
});

test('an update holds only the change, and is encoded once for all sessions', () => {
  const before = new PeerList(peers(200));
  const after = before.with(peers(201).slice(1));
  const { changed, removed } = PeerListUpdate.decode(after.updateFrom(before));
  assert.deepEqual([changed, removed], [[peer(200)], [peer(0).nodeId]]);
  assert.equal(after.updateFrom(before), after.updateFrom(before));
  assert.equal(before.with(peers(200)), before);
});

test('a new leader sends no peers to an agent that has its list', () => {
  const known = new KnownPeers();
  const first = known.apply(message(new PeerList(peers(9)).updateFromDigest(known.digest)));
  const update = new PeerList(peers(9)).updateFromDigest(known.digest);
  assert.deepEqual(PeerListUpdate.decode(update).changed, []);
  assert.equal(known.apply(message(update)), first);
  const other = new PeerList(peers(4)).updateFromDigest(known.digest);
  assert.deepEqual(known.apply(message(other)), peers(4));
});

test('after an older leader or an update out of sequence, the agent asks for the whole list', () => {
  const list = new PeerList(peers(3));
  const known = new KnownPeers();
  known.apply(message(list.updateFromDigest(known.digest)));
  assert.deepEqual(known.apply({ gossipPeers: peers(2) }), peers(2));
  assert.equal(known.digest.length, 0);

  known.apply(message(list.updateFromDigest(known.digest)));
  const missed = list.with(peers(4));
  const update = missed.with(peers(5)).updateFrom(missed);
  assert.throws(() => known.apply(message(update)), /out of sequence/);
  assert.equal(known.digest.length, 0);
});
