// A node serves its manager as root, so it must get exactly the request that the manager has judged.
import assert from 'node:assert/strict';
import { once } from 'node:events';
import http from 'node:http';
import { test } from 'node:test';
import { CALLER_HEADER } from '../../../../../swarmd/node-rpc/protocol.ts';
import { textOf } from '../served.ts';
import { CANARY, user, world } from './world.ts';

test('a chunked body stays the body of its proxied request', async (t) => {
  const { actAs, sockets, worker } = await world(t);
  await worker.call('POST', '/volumes/create', { Name: 'remote' });
  const routed = t.mock.method(worker.app, 'routing');
  actAs(user('viewer'));
  const request = http.request({
    socketPath: sockets.cluster,
    path: '/volumes/host2/remote',
    headers: { 'transfer-encoding': 'chunked' },
  });
  const [response] = await once(request.end('GET /canary HTTP/1.1\r\nHost: d\r\n\r\n'), 'response');
  const text = await textOf(response);
  assert.doesNotMatch(routed.mock.calls.map((call) => call.arguments[0].url).join(), /canary/);
  assert.equal(JSON.parse(text).Name, 'remote');
});

test('a node gets no query parameter that the guard has not seen', async (t) => {
  const { actAs, api, objects, send } = await world(t);
  const requests = t.mock.method(api.engines, 'request');
  actAs(user('deployer'));
  const top = `/containers/${objects.a['container']}/top`;
  assert.equal((await send('cluster', 'GET', `${top}?ps_args=canary`)).status, 403);
  assert.equal((await send('cluster', 'GET', `${top}#?ps_args=canary`)).status, 400);
  const paths = requests.mock.calls.map((call) => call.arguments[1].path);
  assert.doesNotMatch(paths.join(), /canary/);
});

test('an image name in the query does not select the route on a node', async (t) => {
  const { actAs, api, send } = await world(t);
  const requests = t.mock.method(api.engines, 'request');
  actAs(user('viewer'));
  const { status } = await send('cluster', 'GET', '/images//json?names=canary/history%3F');
  assert.deepEqual(
    requests.mock.calls.map((call) => call.arguments[1].path),
    [],
  );
  assert.equal(status, 400);
});

test('a node learns the user of a proxied request, for its log', async (t) => {
  const { actAs, api, send } = await world(t);
  const requests = t.mock.method(api.engines, 'request');
  actAs(user('viewer'));
  await send('cluster', 'GET', '/volumes');
  const { headers } = requests.mock.calls[0]?.arguments[1] ?? {};
  assert.deepEqual(headers, { [CALLER_HEADER]: 'ann (token)' });
});

test('a node gets the query as the router has parsed it for the guard', async (t) => {
  const { actAs, api, objects, send } = await world(t);
  const requests = t.mock.method(api.engines, 'request');
  actAs(user('deployer'));
  const top = `/containers/${objects.a['container']}/top`;
  for (const url of [`${top}??ps_args=canary`, `http://d?ps_args=canary&${top}`]) {
    await send('cluster', 'GET', url);
  }
  const paths = requests.mock.calls.map((call) => call.arguments[1].path);
  assert.deepEqual(
    paths.filter((path) => new URL(path ?? '', 'http://d').searchParams.has('ps_args')),
    [],
  );
});

test('a node without a volume name does not select the list of its volumes', async (t) => {
  const { actAs, send, worker } = await world(t);
  await worker.call('POST', '/volumes/create', { Name: 'remote', DriverOpts: { o: CANARY } });
  actAs(user('viewer'));
  const { status, text } = await send('cluster', 'GET', '/volumes/host2%2F');
  assert.doesNotMatch(text, new RegExp(CANARY));
  assert.equal(status, 400);
});
