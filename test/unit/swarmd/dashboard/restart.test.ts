import assert from 'node:assert/strict';
import { open, readFile, stat, writeFile } from 'node:fs/promises';
import { PassThrough } from 'node:stream';
import { type TestContext, test } from 'node:test';
import { SwarmError } from '../../../../common/base/errors.ts';
import { decodeChecked, encodeChecked } from '../../../../common/system/storage/checksum.ts';
import { holdLogin } from '../../../../swarmctl/monitor/dashboard/login.ts';
import { TextOutput } from '../../../../swarmctl/output/text-output.ts';
import { dashboardBench, ROOT } from './fixture.ts';

async function withUsers(t: TestContext) {
  const dashboard = await dashboardBench(t);
  const { bench, call } = dashboard;
  const logInUser = async (Name: string): Promise<{ key: string; token: string }> => {
    await bench.call('POST', '/users/create', { Name, Role: 'operator' });
    const { Token: token } = (await bench.call('POST', `/users/${Name}/tokens`, {})).json;
    return { token, key: (await call('POST', '/session', { body: { token } })).json.key };
  };
  const status = async ({ key }: { key: string }) =>
    (await call('GET', '/api/_ping', { key })).status;
  return { ...dashboard, logInUser, status };
}

test('a session survives a restart unless it was revoked, and no secret is stored', async (t) => {
  const { bench, call, file, logInUser, restart, status } = await withUsers(t);
  const logins = await Promise.all(
    ['kept', 'gone', 'removed', 'revoked', 'lowered'].map(logInUser),
  );
  const stored = await readFile(file, 'utf8');
  assert.deepEqual(
    logins.flatMap(Object.values).filter((secret) => stored.includes(secret)),
    [],
  );
  assert.equal((await stat(file)).mode & 0o777, 0o600);
  await call('DELETE', '/session', logins[1]);
  await restart(() =>
    bench.control.store.update((tx) => {
      const user = (name: string) => tx.find('user', { name })[0]!;
      tx.remove('user', user('removed').id);
      tx.update('user', { ...user('revoked'), credentials: [] });
      tx.update('user', { ...user('lowered'), spec: { ...user('lowered').spec!, role: 'viewer' } });
    }),
  );
  assert.deepEqual(await Promise.all(logins.map(status)), [200, 401, 401, 401, 401]);
  await bench.call('DELETE', '/users/kept');
  assert.equal(await status(logins[0]!), 401);
});

test('without a leader, a restored session waits, and can log out', async (t) => {
  const { bench, call, logInUser, restart, status } = await withUsers(t);
  const [ann, bob] = [await logInUser('ann'), await logInUser('bob')];
  await restart();
  bench.manager.failure = new SwarmError('SWM_NO_LEADER', 'no leader');
  const { headers, json } = await call('GET', '/session', ann);
  assert.deepEqual([json.code, headers['www-authenticate']], ['SWM_NO_LEADER', undefined]);
  await call('DELETE', '/session', bob);
  bench.manager.failure = undefined;
  assert.deepEqual([await status(ann), await status(bob)], [200, 401]);
});

test('leaving the swarm and demotion end logins, loaded or not', async (t) => {
  const { bench, logInUser, restart, status } = await withUsers(t);
  const active = bench.node.state();
  for (const state of [{ localNodeState: 'inactive' }, { role: 'worker' }] as const) {
    for (const isLoaded of [true, false]) {
      const login = await logInUser('ann');
      if (!isLoaded) await restart();
      bench.node.become(state, undefined);
      bench.node.become(active, bench.manager);
      assert.equal(await status(login), 401);
    }
  }
});

test('a damaged, newer or foreign file only logs users out', async (t) => {
  const { file, logInUser, restart, status } = await withUsers(t);
  for (const edit of [
    (text: string) => text.slice(0, 50),
    (text: string) => encodeChecked({ ...decodeChecked(text), version: 2 }),
    (text: string) => encodeChecked({ ...decodeChecked(text), nodeId: 'other' }),
  ]) {
    const login = await logInUser('ann');
    assert.equal(await status(login), 200);
    await restart(async () => writeFile(file, edit(await readFile(file, 'utf8'))));
    assert.equal(await status(login), 401);
  }
});

test('a logout on a full disk lasts', async (t) => {
  const { call, file, logInUser, restart, status } = await withUsers(t);
  const [ann, bob] = [await logInUser('ann'), await logInUser('bob')];
  const handle = await open(file);
  await handle.close();
  t.mock.method(Object.getPrototypeOf(handle), 'writeFile', () =>
    Promise.reject(new Error('ENOSPC')),
  );
  await call('DELETE', '/session', ann);
  assert.equal(await status(bob), 200);
  await restart();
  assert.equal(await status(ann), 401);
});

test("a tunnel's session resumes only with its own client, and keeps its role", async (t) => {
  const { call, cli, createLogin, restart, status } = await withUsers(t);
  const { code } = await createLogin('viewer', 'one');
  const { key } = (await call('POST', '/session', { body: { code } })).json;
  await restart();
  cli.caller = { ...ROOT, Name: 'ann' };
  await createLogin(undefined, 'one');
  assert.equal(await status({ key }), 503);
  cli.caller = ROOT;
  assert.equal((await createLogin(undefined, 'one')).code, '');
  assert.equal((await call('GET', '/session', { key })).json.caller.Role, 'viewer');
});

test('the CLI gets a new link if its login is gone, and gives up outside a swarm', async (t) => {
  const { api, bench, call, file, restart } = await withUsers(t);
  const codes = holdLogin(
    { api, err: new TextOutput(() => new PassThrough()) },
    undefined,
    t.signal,
  );
  await codes.next();
  const [{ value: code }] = await Promise.all([codes.next(), restart(() => writeFile(file, ''))]);
  assert.equal((await call('POST', '/session', { body: { code } })).status, 200);
  bench.node.become({ localNodeState: 'inactive' }, undefined);
  await Promise.all([assert.rejects(codes.next(), /not a swarm manager/), restart()]);
});
