import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Caller } from '../../../../common/api/access/roles.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { DASHBOARD_LIMITS } from '../../../../common/limits/dashboard.ts';
import { credentialOf } from '../../../../swarmd/dashboard/grants.ts';
import type { StoredLogin } from '../../../../swarmd/dashboard/logins-file.ts';
import type { SessionsComponents } from '../../../../swarmd/dashboard/sessions.ts';
import { Sessions } from '../../../../swarmd/dashboard/sessions.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';

const ROOT: Caller = { Name: 'root', Role: 'admin', Via: 'socket' };

const root = { caller: ROOT };
const named = (Name: string) => ({ caller: { ...ROOT, Name } });
const NO_USERS = { refresh: () => assert.fail('no users'), watch: () => assert.fail('no users') };

function bench(users: SessionsComponents['users'] = NO_USERS) {
  const clock = new VirtualClock();
  let stored: readonly StoredLogin[] = [];
  const save = async (logins: readonly StoredLogin[]) => {
    stored = logins;
  };
  const load = () => new Sessions({ clock, users, file: { save } }, stored);
  return { clock, load, sessions: load() };
}

async function ended(sessions: Sessions, keys: readonly string[]): Promise<string[]> {
  const found = await Promise.all(keys.map((key) => sessions.find(key)));
  return keys.filter((_, i) => !found[i]);
}

test('codes and sessions expire on time across a restart, and leave no timer', async () => {
  const { clock, load, sessions: first } = bench();
  const [code, key] = [await first.createCode(root), await first.open(root)];
  first.stop();
  await assert.rejects(first.find(key), { code: 'SWM_UNAVAILABLE' });
  clock.pass(DASHBOARD_LIMITS.link.max * 1000);
  const sessions = load();
  const session = await sessions.find(key);
  assert.equal(await sessions.redeem(code), undefined);
  assert.equal(session?.signal.aborted, false);
  clock.pass((DASHBOARD_LIMITS.session.max - DASHBOARD_LIMITS.link.max) * 1000);
  assert.deepEqual(
    [await sessions.find(key), session?.signal.aborted, clock.pending],
    [undefined, true, 0],
  );
});

test('a code is no session key, and a key is no code', async () => {
  const { sessions } = bench();
  assert.equal(await sessions.find(await sessions.createCode(root)), undefined);
  assert.equal(await sessions.redeem(await sessions.open(root)), undefined);
});

test('a code works once, under concurrent use and across crashes', async () => {
  const { load } = bench();
  const code = await load().createCode(root);
  const sessions = load();
  assert.deepEqual(await Promise.all([sessions.redeem(code), sessions.redeem(code)]), [
    root,
    undefined,
  ]);
  assert.equal(await load().redeem(code), undefined);
});

test("only a tunnel's newest connection ends its sessions", async () => {
  const { clock, sessions } = bench();
  const [stale, current] = [new AbortController(), new AbortController()];
  const grant = { ...root, tunnel: 't' };
  sessions.attachTunnel('t', stale.signal);
  const key = await sessions.open(grant);
  sessions.attachTunnel('t', current.signal);
  stale.abort();
  assert.deepEqual(await ended(sessions, [key]), []);
  current.abort();
  const keys = [key, await sessions.open(grant)];
  assert.deepEqual([await ended(sessions, keys), clock.pending], [keys, 0]);
});

test("a lost quorum closes a user's streams, and the session resumes with the quorum", async () => {
  const login = {
    ...named('ann'),
    userId: 'u',
    kind: 1,
    digest: Buffer.of(1),
    expiresAt: Infinity,
  };
  let hasLeader = true;
  let onLost = () => {};
  const { sessions } = bench({
    refresh: async () =>
      hasLeader ? login : Promise.reject(new SwarmError('SWM_NO_LEADER', 'none')),
    watch(_login, onRevoked) {
      onLost = onRevoked;
      return () => {};
    },
  });
  const key = await sessions.open({ caller: login.caller, credential: credentialOf(login) });
  const session = await sessions.find(key);
  hasLeader = false;
  onLost();
  assert.equal(session?.signal.aborted, true);
  await assert.rejects(sessions.find(key), { code: 'SWM_NO_LEADER' });
  hasLeader = true;
  assert.equal((await sessions.find(key))?.signal.aborted, false);
});

test('over a limit, the user with the most sessions loses the oldest', async () => {
  const { sessions } = bench();
  const keys = [await sessions.open(root)];
  for (let i = 0; i <= DASHBOARD_LIMITS.logins.max; i++)
    keys.push(await sessions.open(named('ann')));
  assert.deepEqual(await ended(sessions, keys), [keys[1]]);
  while (keys.length < DASHBOARD_LIMITS.allLogins.max + 2)
    keys.push(await sessions.open(named(`user${keys.length}`)));
  assert.deepEqual(await ended(sessions, keys), [keys[1], keys[2]]);
});
