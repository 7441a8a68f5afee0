import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { MembersView } from '../../../../manager/consensus/membership/members-view.ts';
import { Membership } from '../../../../manager/consensus/membership/membership.ts';
import {
  PeerGate,
  type PeerGateComponents,
  type PeerIdentity,
} from '../../../../manager/consensus/peer-gate.ts';
import { settle, VirtualClock } from '../../../support/virtual-clock.ts';

const SELF = 1;
const NEW = { raftId: 7, nodeId: 'new', addr: 'new:2377', learner: false };
const sender: PeerIdentity = { nodeId: 'new', isManager: true, from: 7, to: SELF, addr: '' };

/** The gate of a manager that knows of itself alone, and of removed member 5. */
function gate(areMembersCurrent: () => Promise<boolean>) {
  const clock = new VirtualClock();
  const members = [{ raftId: SELF, nodeId: 'self', addr: 'self:2377', learner: false }];
  const membership = new Membership({ members, removed: [5] });
  const transport = { hint: () => undefined };
  const view = new MembersView(
    { clock, logger: silentLogger, membership },
    { selfId: SELF, silenceMs: 1_500, leaderId: () => 0, isUp: () => false },
  );
  const components = { clock, membership, transport, view } as unknown as PeerGateComponents;
  const peers = new PeerGate(components, { raftId: SELF, areMembersCurrent });
  const learn = () => {
    membership.restore({ members: [...members, NEW], removed: [5] });
    view.refresh();
  };
  return { clock, peers, learn };
}

const ended: SwarmError[] = [];
const end = (error: SwarmError) => void ended.push(error);

test('a member that the log has yet to name is let in once the log is up to date', async () => {
  const { peers, learn } = gate(async () => {
    learn();
    return true;
  });
  await peers.accept(sender, end);
});

// If the new member has become the leader, the read needs the very stream that waits for it.
test('a new member is accepted when its entry is applied, even if the read is pending', async () => {
  let timeOut!: (error: Error) => void;
  const { peers, learn } = gate(
    () =>
      new Promise((_, reject) => {
        timeOut = reject;
      }),
  );
  let isAccepted = false;
  void peers.accept(sender, end).then(() => {
    isAccepted = true;
  });
  await settle();
  assert.ok(!isAccepted);
  learn();
  await settle();
  assert.ok(isAccepted);
  timeOut(new SwarmError('SWM_UNAVAILABLE', 'the read timed out'));
  await settle();
});

test('a sender that is still no member is refused, and asks again', async () => {
  const { peers } = gate(async () => true);
  await assert.rejects(peers.accept(sender, end), { code: 'SWM_UNAVAILABLE' });
});

test('while it is not known who the members are, nobody new is let in', async () => {
  const { peers } = gate(() => Promise.reject(new SwarmError('SWM_UNAVAILABLE', 'an election')));
  await assert.rejects(peers.accept(sender, end), { code: 'SWM_UNAVAILABLE' });
});

// All that it knew may have been replaced while it was away, and only the new ones can tell it.
test('a manager without a leader listens to one that it does not know, until it does', async () => {
  let hasLeader = false;
  const { peers, clock } = gate(async () => hasLeader);
  await peers.accept(sender, end);
  await clock.advance(5_000);
  assert.deepEqual(ended, []);
  hasLeader = true;
  await clock.advance(1_000);
  await settle();
  assert.deepEqual(
    ended.map(({ code }) => code),
    ['SWM_UNAVAILABLE'],
  );
});

test('but not to one that is a worker by its store', async () => {
  const { peers } = gate(async () => false);
  const demoted = { ...sender, isManager: false };
  await assert.rejects(peers.accept(demoted, end), { code: 'SWM_PERMISSION_DENIED' });
});

// When it has become the leader, nothing else can bring the log up to date.
test('one that is listened to may send the snapshot that names it', async () => {
  let isLed = false;
  const { peers } = gate(async () => {
    if (isLed) throw new SwarmError('SWM_UNAVAILABLE', 'the log is behind');
    return false;
  });
  await peers.accept(sender, end);
  isLed = true;
  const over = await peers.accept(sender, end);
  over();
  await assert.rejects(peers.accept({ ...sender, isManager: false }, end), {
    code: 'SWM_PERMISSION_DENIED',
  });
});

test('a removed member hears that it is one, whatever else is known of it', async () => {
  const { peers } = gate(async () => false);
  const removed = { ...sender, from: 5, isManager: false };
  const refusal = { code: 'SWM_NOT_FOUND', message: 'member was removed' };
  await assert.rejects(peers.accept(removed, end), refusal);
});

test('a member is refused at a second address until the first is silent', async () => {
  const { clock, peers, learn } = gate(async () => true);
  learn();
  await peers.accept({ ...sender, addr: 'first:2377' }, end);
  peers.receive(sender.from, []);
  const second = { ...sender, addr: 'second:2377' };
  await assert.rejects(peers.accept(second, end), /connected from first:2377/);
  await clock.advance(2_000);
  await peers.accept(second, end);
});
