import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ConfChangeType, EntryType, type Message, MessageType, message } from 'raft-ts';
import { systemClock } from '../../../../common/async/clock.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { systemRandom } from '../../../../common/base/random.ts';
import { noLeader } from '../../../../manager/consensus/errors.ts';
import { Failover } from '../../../../manager/consensus/leadership/failover.ts';
import { Proposals } from '../../../../manager/consensus/loop/proposals.ts';
import { Reads } from '../../../../manager/consensus/loop/reads.ts';
import { Ticker } from '../../../../manager/consensus/loop/ticker.ts';
import { Membership } from '../../../../manager/consensus/membership/membership.ts';
import { reachableAddr } from '../../../../manager/consensus/membership/membership-service.ts';
import { newRaftId } from '../../../../manager/consensus/membership/raft-id.ts';
import { frame, unframe } from '../../../../manager/consensus/snapshot/framing.ts';
import { fromWire, toWire } from '../../../../manager/consensus/transport/wire.ts';
import { RaftMessage } from '../../../../proto/gen/swarm/raft.ts';
import fc from '../../../support/fast-check.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

describe('messages on the wire', () => {
  const u53 = fc.maxSafeNat();
  const id = fc.integer({ min: 1, max: Number.MAX_SAFE_INTEGER });
  const bytes = fc.uint8Array({ minLength: 1, maxLength: 20 }).map((b) => Buffer.from(b));
  const entry = fc
    .record({
      term: u53,
      index: u53,
      type: fc.constantFrom(EntryType.Normal, EntryType.ConfChange, EntryType.ConfChangeV2),
      data: bytes,
    })
    .map((fields) => ({ ...fields }));
  const peerMessage: fc.Arbitrary<Message> = fc
    .record({
      type: fc.constantFrom(MessageType.App, MessageType.VoteResp, MessageType.Heartbeat),
      to: id,
      from: id,
      term: u53,
      logTerm: u53,
      index: u53,
      entries: fc.array(entry, { maxLength: 5 }),
      commit: u53,
      vote: u53,
      reject: fc.boolean(),
      rejectHint: u53,
      context: fc.option(bytes, { nil: undefined }),
    })
    .map((fields) => message(fields));

  const travel = (sent: Message) =>
    fromWire(RaftMessage.decode(RaftMessage.encode(toWire(sent)).finish()));

  it('arrive as they were sent', () => {
    fc.assert(
      fc.property(peerMessage, (sent) => {
        assert.deepEqual(message(travel(sent)!), sent);
      }),
    );
  });

  it('keep the snapshot and its membership', () => {
    const confState = { voters: [1], learners: [2], votersOutgoing: [], learnersNext: [] };
    const snapshot = {
      metadata: { confState: { ...confState, autoLeave: true }, index: 7, term: 3 },
      data: Buffer.from('membership'),
    };
    const sent = message({ type: MessageType.Snap, to: 2, from: 1, snapshot });
    assert.deepEqual(travel(sent)?.snapshot, snapshot);
  });

  it('are not those of the node itself', () => {
    for (const type of [MessageType.Hup, MessageType.Prop, MessageType.StorageAppendResp]) {
      assert.equal(travel(message({ type, to: 2, from: 1 })), undefined);
    }
    assert.equal(travel(message({ type: MessageType.App, to: 2, from: 0 })), undefined);
    assert.equal(travel(message({ type: MessageType.Snap, to: 2, from: 1 })), undefined);
  });
});

it('pieces of a snapshot come out as they went in', async () => {
  const piece = fc.uint8Array({ maxLength: 50 });
  await fc.assert(
    fc.asyncProperty(fc.array(piece), fc.integer({ min: 1, max: 40 }), async (pieces, size) => {
      const chunks: Buffer[] = [];
      const source = (async function* () {
        yield* pieces;
      })();
      for await (const chunk of frame(source, { clock: systemClock, chunkBytes: size })) {
        chunks.push(chunk);
      }
      assert.ok(chunks.slice(0, -1).every(({ length }) => length === size));
      const back: number[][] = [];
      for await (const out of unframe(
        (async function* () {
          yield* chunks;
        })(),
      )) {
        back.push([...out]);
      }
      assert.deepEqual(
        back,
        pieces.map((each) => [...each]),
      );
    }),
  );
});

describe('the ticker', () => {
  function setUp(isUrgent: boolean, rest = 1) {
    const clock = new VirtualClock();
    const calls: number[] = [];
    const state = { calls, ticks: () => calls.reduce((sum, count) => sum + count, 0) };
    const tick = (count: number) => void calls.push(count);
    const init = { tickMs: 100, tick, isUrgent: () => isUrgent, rest: () => rest };
    const ticker = new Ticker({ clock }, init);
    ticker.start();
    return { clock, state, ticker };
  }

  it('keeps the pace, and forgets the time in which the process stood still', () => {
    const { clock, state, ticker } = setUp(true);
    clock.pass(1000);
    assert.equal(state.ticks(), 10);
    clock.freeze(5000);
    assert.equal(state.ticks(), 11);
    clock.pass(1000);
    assert.equal(state.ticks(), 21);
    ticker.stop();
    clock.pass(1000);
    assert.equal(state.ticks(), 21);
  });

  it('has what came in meanwhile read before a late tick, unless others wait for it', async () => {
    const { clock, state } = setUp(false);
    clock.freeze(5000);
    assert.equal(state.ticks(), 0);
    await new Promise(setImmediate);
    assert.equal(state.ticks(), 1);
  });

  it('wakes a leader up for its heartbeats only, and at once when one is late', () => {
    const { clock, state } = setUp(true, 3);
    clock.pass(1000);
    assert.deepEqual(state.calls, [1, 3, 3, 3]);
    clock.freeze(5000);
    assert.deepEqual(state.calls, [1, 3, 3, 3, 3]);
  });

  it("aligns a follower's timer, and counts each tick once the heartbeat is overdue", () => {
    const { clock, state, ticker } = setUp(false, 5);
    clock.pass(150);
    for (let i = 0; i < 4; i++) {
      ticker.wake(true);
      clock.pass(300);
    }
    // The timer fired at 100, 200, 500 and 1000 ms; the messages counted the rest.
    assert.deepEqual(state.calls, [1, 1, 2, 1, 2, 3]);
    clock.pass(350);
    assert.deepEqual(state.calls.slice(6), [5, 1, 1]);
  });

  it("counts the tick that ends a follower's election timeout on time, and alone", () => {
    const gaps = fc.array(fc.integer({ min: 1, max: 900 }), { minLength: 1, maxLength: 10 });
    fc.assert(
      fc.property(gaps, (gapsMs) => {
        const { clock, state, ticker } = setUp(false, 5);
        for (const ms of gapsMs) {
          clock.pass(ms);
          ticker.wake(true);
        }
        const before = state.ticks();
        clock.pass(1000);
        assert.equal(state.ticks() - before, 10);
        assert.equal(state.calls.at(-1), 1);
      }),
    );
  });

  it("counts each tick of the leader's silence, although another follower asks for a vote", () => {
    const { clock, state, ticker } = setUp(false, 5);
    ticker.wake(true);
    clock.pass(1450);
    ticker.wake(false);
    state.calls.length = 0;
    clock.pass(500);
    assert.deepEqual(state.calls, [1, 1, 1, 1, 1]);
  });
});

describe('reads', () => {
  function setUp() {
    const clock = new VirtualClock();
    const asked: Uint8Array[] = [];
    const state = { applied: 0, leaderless: false };
    const reads = new Reads(
      { clock, random: systemRandom },
      {
        request: (ctx) => asked.push(ctx),
        noLeaderError: () => (state.leaderless ? noLeader() : undefined),
        wake: () => undefined,
        appliedIndex: () => state.applied,
      },
    );
    return { clock, asked, state, reads };
  }

  it('share a round, but not one that began before them', async () => {
    const { asked, reads, state } = setUp();
    state.applied = 10;
    const early = [reads.read(), reads.read()];
    reads.pump();
    const late = reads.read();
    reads.pump();
    assert.equal(asked.length, 1);
    reads.answered(asked[0]!, 5);
    assert.deepEqual(await Promise.all(early), [5, 5]);
    reads.pump();
    assert.equal(asked.length, 2);
    reads.answered(asked[1]!, 7);
    assert.equal(await late, 7);
  });

  it('wait until the index is applied', async () => {
    const { asked, reads } = setUp();
    let done = false;
    const read = reads.read().then(() => {
      done = true;
    });
    reads.pump();
    reads.answered(asked[0]!, 5);
    reads.applied(4);
    await new Promise(setImmediate);
    assert.equal(done, false);
    reads.applied(5);
    await read;
  });

  it('ask again under a new context, and take no answer to the old one', async () => {
    const { asked, clock, reads, state } = setUp();
    state.applied = 10;
    const read = reads.read();
    reads.pump();
    clock.pass(499);
    reads.tick();
    assert.equal(asked.length, 1);
    clock.pass(1);
    reads.tick();
    assert.equal(asked.length, 2);
    assert.notDeepEqual(asked[0], asked[1]);
    reads.answered(asked[0]!, 1);
    reads.answered(asked[1]!, 9);
    assert.equal(await read, 9);
  });

  it('ask a new leader at once', async () => {
    const { asked, reads, state } = setUp();
    state.applied = 10;
    const lost = reads.read();
    reads.pump();
    const later = reads.read();
    reads.leaderChanged();
    reads.pump();
    assert.equal(asked.length, 2);
    reads.answered(asked[0]!, 1);
    reads.answered(asked[1]!, 9);
    assert.deepEqual(await Promise.all([lost, later]), [9, 9]);
  });

  it('fail when there is no leader for too long', async () => {
    const { reads, state } = setUp();
    const read = reads.read();
    reads.pump();
    state.leaderless = true;
    reads.tick();
    await assert.rejects(read, { code: 'SWM_NO_LEADER' });
    await assert.rejects(reads.read(), { code: 'SWM_NO_LEADER' });
  });
});

it('proposals are settled once, in order', async () => {
  const clock = new VirtualClock();
  const latencies: number[] = [];
  const proposals = new Proposals({ clock, onProposed: (ms) => latencies.push(ms) });
  const settled: string[] = [];
  for (let i = 1; i <= 4; i++) {
    proposals.add(i, 10).then(
      () => settled.push(`${i} applied`),
      () => settled.push(`${i} lost`),
    );
  }
  assert.equal(proposals.bytes, 40);
  clock.pass(7);
  proposals.applied(2);
  assert.deepEqual(latencies, [7, 7]);
  assert.equal(proposals.bytes, 20);
  proposals.rejectAll(new SwarmError('SWM_UNAVAILABLE', 'lost'));
  proposals.applied(4);
  await new Promise(setImmediate);
  assert.deepEqual(settled, ['1 applied', '2 applied', '3 lost', '4 lost']);
  assert.equal(proposals.bytes, 0);
});

it('a proposal too large, and those above what may wait, are refused', () => {
  const proposals = new Proposals({ clock: new VirtualClock() });
  const [largest, room] = [2 * 1024 * 1024, 64 * 1024 * 1024];
  const refused = (message: string) => ({ code: 'SWM_RESOURCE_EXHAUSTED', message });
  assert.throws(
    () => proposals.checkRoom(largest + 1),
    refused('The change is 2097153 bytes, and the limit is 2097152.'),
  );
  for (let index = 1; index <= room / largest; index++) {
    proposals.checkRoom(largest);
    void proposals.add(index, largest);
  }
  assert.throws(
    () => proposals.checkRoom(1),
    refused('67108864 bytes of changes are already waiting to be replicated.'),
  );
  proposals.applied(1);
  proposals.checkRoom(largest);
});

describe('failover', () => {
  function setUp(selfId: number) {
    const clock = new VirtualClock();
    const calls: string[] = [];
    let lead = 2;
    const failover = new Failover(
      { clock, random: systemRandom },
      {
        selfId,
        leaderId: () => lead,
        voters: () => [1, 2, 3],
        forgetLeader: () => {
          lead = 0;
          calls.push('forget');
        },
        campaign: () => calls.push('campaign'),
      },
    );
    return {
      clock,
      calls,
      failover,
      elect: (id: number) => {
        lead = id;
      },
    };
  }

  it('campaigns in the order of ids', () => {
    const first = setUp(1);
    first.failover.refused(2);
    first.clock.pass(50);
    assert.deepEqual(first.calls, ['forget', 'campaign']);
    const second = setUp(3);
    second.failover.refused(2);
    second.clock.pass(50);
    assert.deepEqual(second.calls, ['forget']);
    second.clock.pass(200);
    assert.deepEqual(second.calls, ['forget', 'campaign']);
  });

  it('leaves it to a new leader', () => {
    const { clock, calls, failover, elect } = setUp(3);
    failover.refused(2);
    elect(1);
    clock.pass(1000);
    assert.deepEqual(calls, ['forget']);
  });

  it('does not care for others than the leader', () => {
    const { clock, calls, failover } = setUp(3);
    failover.refused(1);
    clock.pass(1000);
    assert.deepEqual(calls, []);
  });
});

it('membership remembers who was removed', () => {
  const membership = new Membership();
  const member = { raftId: 5, nodeId: 'n', addr: 'a:1', learner: false };
  membership.apply({ type: ConfChangeType.AddLearnerNode, nodeId: 5 }, member);
  assert.deepEqual(membership.get(5), { ...member, learner: true });
  membership.apply({ type: ConfChangeType.UpdateNode, nodeId: 5 }, { ...member, addr: 'b:1' });
  assert.deepEqual(membership.byNodeId('n'), { ...member, addr: 'b:1', learner: true });
  membership.apply({ type: ConfChangeType.AddNode, nodeId: 5 }, undefined);
  assert.equal(membership.get(5)?.learner, false);
  membership.apply({ type: ConfChangeType.RemoveNode, nodeId: 5 }, undefined);
  assert.deepEqual(new Membership(membership.record()).record(), { members: [], removed: [5] });
});

it('raft ids are safe integers that nobody has', () => {
  const taken = new Set<number>();
  for (let i = 0; i < 1000; i++) {
    const id = newRaftId(systemRandom, (each) => taken.has(each));
    assert.ok(Number.isSafeInteger(id) && id > 0 && id < 2 ** 52);
    taken.add(id);
  }
  const numbers = [
    [0, 0, 0, 0, 0, 0, 0],
    [0, 0, 0, 0, 0, 1, 0],
    [0, 0, 0, 0, 0, 2, 0],
  ];
  const random = { float: () => 0, bytes: () => Uint8Array.from(numbers.shift()!) };
  assert.equal(
    newRaftId(random, (id) => id === 16),
    32,
  );
});

it('an address without a host is where the call came from', () => {
  assert.equal(reachableAddr('10.0.0.1:2377', '10.0.0.9:555'), '10.0.0.1:2377');
  assert.equal(reachableAddr('0.0.0.0:2377', '10.0.0.9:555'), '10.0.0.9:2377');
  assert.equal(reachableAddr(':2377', '10.0.0.9:555'), '10.0.0.9:2377');
  assert.equal(reachableAddr('[::]:2377', '[::ffff:10.0.0.9]:555'), '10.0.0.9:2377');
  assert.equal(reachableAddr('[::]:2377', '[fd00::9]:555'), '[fd00::9]:2377');
  assert.equal(reachableAddr('manager.example:2377', '10.0.0.9:555'), 'manager.example:2377');
});
