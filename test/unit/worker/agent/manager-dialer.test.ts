import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type ErrorCode, SwarmError } from '../../../../common/base/errors.ts';
import type { ManagerConnection } from '../../../../worker/agent/session/connection.ts';
import { ManagerDialer } from '../../../../worker/agent/session/manager-dialer.ts';
import { Remotes } from '../../../../worker/agent/session/remotes.ts';
import { seededRandom } from '../../../support/seeded-random.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const MANAGERS = ['a', 'b', 'c'];

function setUp() {
  const dialed: { addr: string; isOpen: boolean }[] = [];
  const peers = MANAGERS.map((addr) => ({ nodeId: addr, addr }));
  const dialer = new ManagerDialer({
    clock: new VirtualClock(),
    remotes: new Remotes({ random: seededRandom(1) }, { peers }),
    localManager: () => undefined,
    dial(addr) {
      const socket = { addr, isOpen: true };
      dialed.push(socket);
      const close = () => Object.assign(socket, { isOpen: false });
      return { isConnected: () => socket.isOpen, close } as unknown as ManagerConnection;
    },
  });
  const fail = (code: ErrorCode) => {
    const attempt = dialer.next();
    dialer.failed(attempt, new SwarmError(code, 'failed'));
    return attempt.addr;
  };
  return { dialer, dialed, fail };
}

test('without a leader, all managers are asked, over one connection each', () => {
  const { dialer, dialed, fail } = setUp();
  for (let i = 0; i < 50; i++) fail('SWM_NO_LEADER');
  assert.deepEqual(dialed.map(({ addr }) => addr).sort(), MANAGERS);
  const attempt = dialer.next();
  dialer.succeeded(attempt);
  assert.deepEqual(
    dialed.filter(({ isOpen }) => isOpen),
    [{ addr: attempt.addr, isOpen: true }],
  );
});

test('after a leader change, the same manager is asked for as long as a leader answers', () => {
  const { dialer, dialed, fail } = setUp();
  const session = dialer.next();
  dialer.succeeded(session);
  dialer.failed(session, new SwarmError('SWM_UNAVAILABLE', 'the leader is gone'));
  for (const code of ['SWM_NOT_LEADER', 'SWM_RESOURCE_EXHAUSTED', 'SWM_NO_LEADER'] as const) {
    assert.equal(fail(code), session.addr);
  }
  assert.equal(dialed.length, 1);
  assert.notEqual(dialer.next().addr, session.addr);
});

test('a connection is not reused after a timeout or a refusal, nor once it has dropped', () => {
  const { dialed, fail } = setUp();
  for (let i = 0; i < 10; i++) fail(i % 2 ? 'SWM_TIMEOUT' : 'SWM_PERMISSION_DENIED');
  assert.deepEqual(
    dialed.map(({ isOpen }) => isOpen),
    Array(10).fill(false),
  );
  const stopped = fail('SWM_NOT_LEADER');
  dialed[10]!.isOpen = false;
  assert.notEqual(fail('SWM_NOT_LEADER'), stopped);
  assert.equal(dialed.length, 12);
});

test('a manager that has lost the leader is left at once', () => {
  const { dialer } = setUp();
  const session = dialer.next();
  dialer.succeeded(session);
  dialer.failed(session, new SwarmError('SWM_NO_LEADER', 'no leader'));
  assert.notEqual(dialer.next().addr, session.addr);
});
