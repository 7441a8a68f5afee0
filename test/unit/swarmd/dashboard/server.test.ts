import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, get } from 'node:https';
import { connect } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import type { IssuedToken } from '../../../../common/api/access/users.ts';
import type { DashboardLogin } from '../../../../common/api/dashboard.ts';
import { SwarmError } from '../../../../common/base/errors.ts';
import { DASHBOARD_LIMITS } from '../../../../common/limits/dashboard.ts';
import { USER_LIMITS } from '../../../../common/limits/users.ts';
import { AnonymousRateLimit } from '../../../../manager/index.ts';
import { dashboardEndpoint } from '../../../../swarmd/options/dashboard-options.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { freePort, LOOPBACK } from '../../../support/loopback.ts';
import { tlsFiles } from '../../../support/tls-files.ts';
import { dashboardBench, ROOT } from './fixture.ts';

test("the tunnel lends no rights: only the page's files need no session", async (t) => {
  const { call, socket } = await dashboardBench(t);
  assert.equal((await call('GET', '/')).status, 200);
  for (const key of ['', 'wrong']) {
    for (const path of ['/api/services', '/api/_ping', '/session']) {
      const { status, headers } = await call('GET', path, { key });
      assert.deepEqual([status, headers['www-authenticate']], [401, 'Bearer']);
    }
  }
  for (const path of ['/services', '/../swarmd.sock', '//api/services']) {
    assert.equal((await call('GET', path)).status, 404, path);
  }
  assert.match(String(await once(socket('/state', 'wrong'), 'error')), /401/);
});

test('a link logs in once, and logins are audited', async (t) => {
  const { call, createLogin, events } = await dashboardBench(t);
  const body = { code: (await createLogin()).code };
  const { key, caller } = (await call('POST', '/session', { body })).json;
  assert.deepEqual(caller, { ...ROOT, Via: 'dashboard' });
  assert.equal((await call('POST', '/session', { body })).status, 401);
  assert.equal((await call('GET', '/api/v1.50/nodes', { key })).json.length, 1);
  await call('DELETE', '/session', { key });
  assert.equal((await call('GET', '/api/nodes', { key })).status, 401);
  assert.deepEqual(
    events.map(({ Action, User, Outcome }) => `${Action} ${User} ${Outcome}`),
    ['dashboard.login root ok', 'dashboard.login  refused', 'dashboard.logout root ok'],
  );
});

test('a malformed or oversized login is refused', async (t) => {
  const { call } = await dashboardBench(t);
  for (const body of [null, { code: 1 }, { code: 'x'.repeat(DASHBOARD_LIMITS.loginBytes.max) }]) {
    assert.equal((await call('POST', '/session', { body })).status, 400);
  }
});

test('a login can lower the role, and can neither raise it nor be passed on', async (t) => {
  const { call, cli, createLogin, logIn } = await dashboardBench(t);
  const key = await logIn('viewer');
  assert.equal((await call('GET', '/api/nodes', { key })).status, 200);
  assert.equal((await call('GET', '/api/users', { key })).status, 403);
  assert.equal((await call('POST', '/api/dashboard/logins', { key: await logIn() })).status, 403);
  cli.caller = { Name: 'ann', Role: 'operator', Via: 'token' };
  await assert.rejects(createLogin('admin'), /ann has the role operator/);
  cli.caller = { Name: 'service:proxy', Role: 'viewer', Via: 'service' };
  await assert.rejects(createLogin(), { status: 403 });
});

test('the session and its streams end with the connection of the CLI', async (t) => {
  const { call, open, createLogin, socket } = await dashboardBench(t);
  const { code, connection } = await createLogin();
  const { key } = (await call('POST', '/session', { body: { code } })).json;
  const state = socket('/state', key);
  await once(state, 'message');
  const events = (await open('GET', '/api/events', { key })).resume();
  connection.destroy();
  await Promise.all([once(state, 'close'), once(events, 'error')]);
  assert.equal((await call('GET', '/session', { key })).status, 401);
});

test("a token's session ends with its user", async (t) => {
  const { api, call, socket } = await dashboardBench(t);
  await api.post('/users/create', { body: { Name: 'ann', Role: 'operator' } });
  const { Token: token } = await api.post<IssuedToken>('/users/ann/tokens', { body: {} });
  assert.equal((await call('POST', '/session', { body: { token: `${token}x` } })).status, 401);
  const { key, caller } = (await call('POST', '/session', { body: { token } })).json;
  assert.deepEqual([caller.Name, caller.Role], ['ann', 'operator']);
  const state = socket('/state', key);
  await once(state, 'message');
  await Promise.all([once(state, 'close'), api.delete('/users/ann')]);
  assert.equal((await call('GET', '/api/nodes', { key })).status, 401);
});

test('cross-site requests and WebSockets are refused, even with a session', async (t) => {
  const { call, logIn, socket, url } = await dashboardBench(t);
  const key = await logIn();
  for (const headers of [
    { origin: 'http://other.example' },
    { origin: 'http://127.0.0.1:1' },
    { origin: 'null' },
    { 'sec-fetch-site': 'cross-site' },
    { 'sec-fetch-site': 'same-site' },
    { host: 'other.example', origin: 'http://other.example', 'sec-fetch-site': 'same-origin' },
  ]) {
    for (const path of ['/', '/session', '/api/nodes']) {
      assert.equal(
        (await call('GET', path, { key, headers })).status,
        403,
        JSON.stringify(headers),
      );
    }
  }
  assert.match(String(await once(socket('/state', key, 'http://127.0.0.1:1'), 'error')), /403/);
  const own = { origin: url, 'sec-fetch-site': 'same-origin' };
  assert.equal((await call('GET', '/api/nodes', { key, headers: own })).status, 200);
  const link = { 'sec-fetch-site': 'cross-site', 'sec-fetch-dest': 'document' };
  assert.equal((await call('GET', '/', { headers: link })).status, 200);
  assert.equal((await call('GET', '/api/nodes', { key, headers: link })).status, 403);
});

test('the page has a strict CSP, and no response of the API can be rendered', async (t) => {
  const { call, open, logIn } = await dashboardBench(t);
  const page = (await call('GET', '/')).headers;
  const policy = String(page['content-security-policy']);
  assert.match(policy, /default-src 'none'.*script-src 'self';.*frame-ancestors 'none'/);
  assert.doesNotMatch(policy, /unsafe|\*/);
  assert.equal((await call('GET', '/', { headers: { 'if-none-match': page.etag } })).status, 304);
  const key = await logIn();
  for (const path of ['/api/nodes', '/api/events', '/api/nothing', '/nothing']) {
    const { headers } = (await open('GET', path, { key })).on('error', () => {}).destroy();
    assert.match(String(headers['content-security-policy']), /default-src 'none'.*sandbox/, path);
    assert.equal(headers['x-content-type-options'], 'nosniff');
  }
});

test("a terminal relays an exec's bytes, under the session's rights", async (t) => {
  const { api, bench, call, logIn, socket } = await dashboardBench(t);
  const { engine } = bench.node;
  const body = { Image: 'alpine', Cmd: ['sleep'] };
  const { Id: container } = await api.post<{ Id: string }>('/containers/create', { body });
  await engine.startContainer(container);
  const key = await logIn();
  const exec = { key, body: { Cmd: ['cat'], Tty: true } };
  const path = `/terminal?exec=${(await call('POST', `/api/containers/${container}/exec`, exec)).json.Id}`;
  const [, reason] = await once(socket(path, await logIn('operator')), 'close');
  assert.match(String(reason), /operator/);
  const terminal = socket(path, key);
  await once(terminal, 'open');
  terminal.send(Buffer.from('hello'));
  assert.equal(String((await once(terminal, 'message'))[0]), 'hello');
  terminal.close();
});

test('there is no link to the network without --dashboard-addr', async (t) => {
  const { api } = await dashboardBench(t);
  await assert.rejects(
    api.post('/dashboard/logins', { body: { Detach: true } }),
    /--dashboard-addr/,
  );
  assert.equal(dashboardEndpoint({}), undefined);
  assert.throws(() => dashboardEndpoint({ dashboardName: 'a' }), /require --dashboard-addr/);
  assert.throws(() => dashboardEndpoint({ dashboardAddr: ':1', dashboardKey: 'k' }), /each other/);
  assert.throws(() => dashboardEndpoint({ dashboardAddr: '8443' }), /expected IP:port/);
});

test("the TLS port uses the administrator's certificate, and reloads it", async (t) => {
  const directory = await tempDir(t);
  const first = await tlsFiles(directory, LOOPBACK);
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const port = await freePort();
  const { api, dashboard } = await dashboardBench(t, { host: LOOPBACK, port, files });
  const { URL = '' } = await api.post<DashboardLogin>('/dashboard/logins', {
    body: { Detach: true },
  });
  const status = async (ca: string, origin: string) => {
    const [response] = await once(get(URL, { ca, agent: false, headers: { origin } }), 'response');
    return response.resume().statusCode;
  };
  assert.equal(await status(first.ca, `https://${LOOPBACK}:${port}`), 200);
  assert.equal(await status(first.ca, `http://${LOOPBACK}:${port}`), 403);
  const second = await tlsFiles(directory, LOOPBACK);
  dashboard.reload();
  assert.equal(await status(second.ca, URL), 200);
});

test('the TLS port limits the connections of one address that have no session', async (t) => {
  const directory = await tempDir(t);
  const { ca } = await tlsFiles(directory, LOOPBACK);
  const files = { cert: join(directory, 'cert.pem'), key: join(directory, 'key.pem') };
  const port = await freePort();
  const { logIn } = await dashboardBench(t, { host: LOOPBACK, port, files });
  const agent = new Agent({ ca, keepAlive: true });
  onEnd(t, () => agent.destroy());
  const headers = { authorization: `Bearer ${await logIn()}` };
  const session = get(`https://${LOOPBACK}:${port}/session`, { agent, headers });
  assert.match(await text((await once(session, 'response'))[0]), /root/);
  const { max } = USER_LIMITS.anonymousPerAddress;
  const closed: Promise<number>[] = [];
  for (let i = 0; i <= max; i++) {
    const socket = connect(port, LOOPBACK).resume();
    onEnd(t, () => void socket.destroy());
    closed.push(new Promise((resolve) => socket.once('close', () => resolve(i))));
    await once(socket, 'connect');
    socket.on('error', () => {});
  }
  assert.equal(await Promise.race(closed), max);
});

test('a login above the rate limit costs no read from the leader', async (t) => {
  const { bench, call } = await dashboardBench(t);
  const reads = t.mock.method(bench.manager, 'read');
  t.mock.method(AnonymousRateLimit.prototype, 'enter', () => {
    throw new SwarmError('SWM_UNAVAILABLE', 'too many');
  });
  const token = `SWMUSR-1-${'0'.repeat(25)}-${'0'.repeat(64)}`;
  const { json } = await call('POST', '/session', { body: { token } });
  assert.deepEqual([json.message, reads.mock.callCount()], ['too many', 0]);
});
