import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { USER_LIMITS } from '../../../../common/limits/users.ts';
import { UserAuthenticator } from '../../../../swarmd/api/users/authenticator.ts';
import { settle, VirtualClock } from '../../../support/virtual-clock.ts';
import { type ApiBench, apiBench } from '../api/bench.ts';
import { addUser, created, HOUR_MS, inHours, updateUser } from './fixture.ts';

const REFUSED = { code: 'SWM_UNAUTHENTICATED' };

async function world() {
  const bench = await apiBench();
  const clock = new VirtualClock(Date.now());
  return { bench, clock, users: new UserAuthenticator({ node: bench.node, clock }) };
}

/** The control plane of the bench has a clock of its own, so expiry is written to the store. */
function setExpiry({ control }: ApiBench, expiresAt: Date): Promise<void> {
  return control.store.update((tx) => {
    for (const user of [...tx.all('user')]) {
      tx.update('user', { ...user, spec: user.spec && { ...user.spec, expiresAt } });
    }
  });
}

test('bad users and credentials are refused with the reason', async () => {
  const { bench } = await world();
  await addUser(bench, 'ann');
  const user = { Name: 'bob', Role: 'deployer' };
  const stacks = Array.from({ length: USER_LIMITS.stacks.max + 1 }, (_, i) => `s${i}`);
  const cases: [string, object, RegExp][] = [
    ['create', { ...user, Name: 'ANN' }, /already exists/],
    ['create', { ...user, Name: 'Root' }, /reserved/],
    ['create', { ...user, Name: 'service:web' }, /invalid name/],
    ['create', { ...user, Role: 'owner' }, /use one of viewer/],
    ['create', { ...user, Role: 'admin', Stacks: ['a'] }, /cannot be limited/],
    ['create', { ...user, Stack: ['a'] }, /unknown field/],
    ['create', { ...user, Stacks: ['a*'] }, /not a stack name/],
    ['create', { ...user, Stacks: stacks }, /over the limit/],
    ['create', { ...user, ExpiresAt: 'tomorrow' }, /RFC 3339/],
    ['create', { ...user, ExpiresAt: '1969-01-01T00:00:00Z' }, /in the past/],
    ['create', { ...user, ExpiresAt: '9999-01-01T00:00:00Z' }, /over the limit/],
    ['ann/tokens', { Description: 'x'.repeat(257) }, /over the limit/],
    ['ann/certificates', { CSR: 'text' }, /malformed/],
    ['ann/certificates', { CSR: 'x'.repeat(20_000) }, /over the limit/],
    ['ann/certificates', { CSR: '', ExpiresAt: inHours(-1) }, /in the past/],
    ['bob/tokens', {}, /not found/],
  ];
  for (const [path, body, reason] of cases) {
    const { status, json } = await bench.call('POST', `/users/${path}`, body);
    assert.match(`${status} ${json.message}`, /^4\d\d /);
    assert.match(json.message, reason);
  }
  assert.match((await updateUser(bench, 'ann', { Name: 'bob' })).text, /cannot be renamed/);
  for (let i = 1; i < USER_LIMITS.credentials.max; i++)
    await created(bench, '/users/ann/tokens', {});
  assert.match((await bench.call('POST', '/users/ann/tokens', {})).text, /over the limit/);
});

test('a token is not stored, and a recreated user does not inherit it', async () => {
  const { bench, users } = await world();
  const { token } = await addUser(bench, 'ann', { Stacks: ['shop'] });
  const { caller } = await users.byToken(token);
  assert.deepEqual(caller, { Name: 'ann', Role: 'deployer', Stacks: ['shop'], Via: 'token' });
  const stored = bench.control.store.view((tx) => JSON.stringify([...tx.all('user')]));
  assert.ok(!stored.includes(token.slice(-64)), 'the store has the secret');
  await assert.rejects(users.byToken(`${token.slice(0, -64)}${'0'.repeat(64)}`), REFUSED);
  await bench.call('DELETE', '/users/ann');
  await addUser(bench, 'ann');
  await assert.rejects(users.byToken(token), REFUSED);
});

type World = Awaited<ReturnType<typeof world>> & { readonly tokenId: string };

const REVOCATIONS: Record<string, (world: World) => Promise<unknown>> = {
  removal: ({ bench }) => bench.call('DELETE', '/users/ann'),
  'a revoked token': ({ bench, tokenId }) =>
    bench.call('DELETE', `/users/ann/credentials/${tokenId}`),
  'a lower role': ({ bench }) => updateUser(bench, 'ann', { Role: 'operator' }),
  'a removed stack': ({ bench }) => updateUser(bench, 'ann', { Stacks: ['b'] }),
  demotion: async ({ bench }) => bench.node.become({ role: 'worker' }, undefined),
  async expiry({ bench, clock }) {
    await setExpiry(bench, new Date(clock.now() + 1_000));
    await clock.advance(1_000);
  },
  async 'a lost leader'({ bench, clock }) {
    bench.manager.failure = new SwarmError('SWM_NO_LEADER', 'no leader');
    await clock.advance(USER_LIMITS.leaderless.max * 1000);
  },
};

for (const [cause, revoke] of Object.entries(REVOCATIONS)) {
  test(`${cause} ends a watched login, and wider rights do not`, async () => {
    const { bench, clock, users } = await world();
    const { token, tokenId } = await addUser(bench, 'ann', { Stacks: ['a'] });
    let revoked = 0;
    users.watch(await users.byToken(token), () => revoked++);
    assert.equal((await updateUser(bench, 'ann', { Stacks: ['a', 'b'] })).status, 200);
    await clock.advance(HOUR_MS / 60);
    assert.equal(revoked, 0);
    await revoke({ bench, clock, users, tokenId });
    await settle();
    assert.equal(revoked, 1);
    assert.equal(clock.pending, 0, 'timers are left');
  });
}

test('a manager without a leader authenticates no user', async () => {
  const { bench, users } = await world();
  const { token } = await addUser(bench, 'ann');
  bench.manager.failure = new SwarmError('SWM_NO_LEADER', 'no leader');
  await assert.rejects(users.byToken(token), { code: 'SWM_NO_LEADER' });
});
