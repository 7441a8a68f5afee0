import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../common/access.ts';
import { DASHBOARD_LIMITS } from '../../../common/limits/dashboard.ts';
import { grantUntil, permanentGrant } from '../../../swarmd/dashboard/grants.ts';
import { Sessions } from '../../../swarmd/dashboard/sessions.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';

const ROOT: Caller = { Name: 'root', Role: 'admin', Via: 'socket' };

const root = permanentGrant(ROOT);

test('codes and sessions expire, and leave no timer', () => {
  const clock = new VirtualClock();
  const sessions = new Sessions(clock);
  const [code, key] = [sessions.createCode(root), sessions.open(root)];
  const session = sessions.find(key);
  clock.pass(DASHBOARD_LIMITS.link.max * 1000);
  assert.equal(sessions.redeem(code), undefined);
  assert.equal(session?.signal.aborted, false);
  clock.pass(DASHBOARD_LIMITS.session.max * 1000);
  assert.deepEqual(
    [sessions.find(key), session?.signal.aborted, clock.pending],
    [undefined, true, 0],
  );
});

test('a code is no session key, and a key is no code', () => {
  const sessions = new Sessions(new VirtualClock());
  assert.equal(sessions.find(sessions.createCode(root)), undefined);
  assert.equal(sessions.redeem(sessions.open(root)), undefined);
});

test('a revoked grant opens nothing', () => {
  const clock = new VirtualClock();
  const sessions = new Sessions(clock);
  assert.equal(sessions.find(sessions.open(grantUntil(root, AbortSignal.abort()))), undefined);
  assert.equal(clock.pending, 0);
});

test('a user over the limit loses only their own oldest session', () => {
  const sessions = new Sessions(new VirtualClock());
  const other = sessions.open(root);
  const grant = permanentGrant({ Name: 'ann', Role: 'viewer', Via: 'token' });
  const keys = Array.from({ length: DASHBOARD_LIMITS.logins.max + 1 }, () => sessions.open(grant));
  assert.deepEqual(
    [other, ...keys].filter((key) => !sessions.find(key)),
    [keys[0]],
  );
});
