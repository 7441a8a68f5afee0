import assert from 'node:assert/strict';
import { once } from 'node:events';
import { fstatSync } from 'node:fs';
import { createServer, type RequestListener } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import {
  detachResponse,
  discardBody,
  markAsUpgrade,
  onWrite,
  overrideClose,
  responseOn,
  socketFd,
} from '../../../../swarmd/api/http/node-internals.ts';
import { onEnd } from '../../../support/cleanup.ts';

const GET = 'GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n';

/** Sends raw bytes to a plain Node.js server, and returns all that it responds. */
async function exchange(t: TestContext, sent: string, handler: RequestListener): Promise<string> {
  const server = createServer(handler).on('upgrade', (request, socket) => {
    responseOn(request, socket).end('upgraded', () => socket.end());
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onEnd(t, () => server.close().closeAllConnections());
  return text(connect((server.address() as AddressInfo).port, '127.0.0.1').end(sent));
}

test('a socket exposes its descriptor', async (t) => {
  const received = await exchange(t, GET, ({ socket }, response) => {
    const fd = socketFd(socket);
    response.end(String(fd >= 0 && fstatSync(fd).isSocket()));
  });
  assert.match(received, /true$/);
});

test('a discarded body is not delivered, and the next request is served', async (t) => {
  const post = 'POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 4\r\n\r\nbody';
  const chunks: Buffer[] = [];
  const received = await exchange(t, post + GET, (request, response) => {
    discardBody(request);
    request.on('data', (chunk) => chunks.push(chunk));
    response.end(request.method);
  });
  assert.match(received, /POST.*GET$/s);
  assert.deepEqual(chunks, []);
});

test('the close after the last response can be replaced', async (t) => {
  const received = await exchange(t, GET, ({ socket }, response) => {
    overrideClose(socket, () => socket.end('replaced'));
    response.end();
  });
  assert.match(received, /replaced$/);
});

test('a request can become an upgrade, and still get a response', async (t) => {
  const received = await exchange(t, 'POST / HTTP/1.1\r\nHost: a\r\n\r\n', (request, response) => {
    detachResponse(response, request.socket);
    markAsUpgrade(request);
  });
  assert.match(received, /^HTTP\/1.1 200 .*Connection: close.*upgraded$/s);
});

test('piped chunks are reported and sent', async (t) => {
  const chunks: unknown[] = [];
  const received = await exchange(t, GET, (_request, response) => {
    onWrite(response, (chunk) => chunks.push(chunk));
    Readable.from(['one', 'two']).pipe(response);
  });
  assert.match(received, /one.*two/s);
  assert.deepEqual(chunks, ['one', 'two']);
});
