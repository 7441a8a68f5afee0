import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { RESPONSE_LIMITS } from '../../../../common/limits/http.ts';
import type { RequestListener } from '../../../../swarmd/api/listener.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { call } from './calls.ts';
import { testCluster } from './cluster.ts';

/** A cluster whose worker gives this response to every request for `path`. */
async function responding(t: TestContext, path: string, status: number, text: string) {
  // On virtual time, so that a slow transfer is no timeout.
  const cluster = await testCluster(t, new VirtualClock(0));
  const { app } = cluster.worker;
  const original = app.routing.bind(app);
  const route: RequestListener = (request, response) => {
    if (request.url?.startsWith(path)) response.writeHead(status).end(text);
    else original(request, response);
  };
  t.mock.method(app, 'routing', route);
  await cluster.manager.call('POST', '/volumes/create', { Name: 'kept' });
  return cluster;
}

test('an oversized list costs only its node, and the warning names the node and the limit', async (t) => {
  const { max } = RESPONSE_LIMITS.nodeResponse;
  const cluster = await responding(t, '/volumes', 200, ' '.repeat(max + 1));
  const { headers, text } = await call(cluster, 'GET', '/volumes');
  assert.match(text, /kept/);
  assert.match(headers.warning ?? '', new RegExp(`node host2: .* larger than ${max} bytes`));
});

test("a node's long error does not overflow the client's header limit", async (t) => {
  const cluster = await responding(
    t,
    '/volumes',
    500,
    JSON.stringify({ message: 'x'.repeat(100_000) }),
  );
  const { headers, text } = await call(cluster, 'GET', '/volumes');
  assert.match(text, /kept/);
  assert.match(headers.warning ?? '', /node host2: x+.*characters omitted/);
});

test('a pull gives up on a node with too many status lines, and succeeds on the others', async (t) => {
  const padding = 'x'.repeat(RESPONSE_LIMITS.nodeStatusLines.max / 4);
  const lines = [1, 2, 3, 4, 5].map((n) => `${JSON.stringify({ status: `${n}${padding}` })}\n`);
  const cluster = await responding(t, '/images/create', 200, lines.join(''));
  const { status, text } = await call(
    cluster,
    'POST',
    '/images/create?fromImage=alpine&tag=latest',
  );
  assert.equal(status, 200);
  assert.match(text.slice(-300), /Failed on .*host2.*over the limit/);
});
