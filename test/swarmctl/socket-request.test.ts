import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import fc from 'fast-check';
import { ApiClient } from '../../swarmctl/client.ts';
import { type BufferedResponse, ResponseParser } from '../../swarmctl/response-parser.ts';

const OK = 'HTTP/1.1 200 OK\r\n';

/** Feeds `bytes` in pieces of `size`, and closes the connection if the parser still waits. */
function parse(bytes: Buffer | string, size = Infinity): BufferedResponse {
  const parser = new ResponseParser();
  const input = Buffer.from(bytes);
  for (let at = 0; at < input.length; at += size) {
    const response = parser.push(input.subarray(at, at + size));
    if (response) return response;
  }
  return parser.end();
}

const withLength = (body: string) =>
  `${OK}Content-Length: ${Buffer.byteLength(body)}\r\n\r\n${body}`;

/** Without the empty line after the last chunk, which the parser does not wait for. */
function chunked(parts: readonly string[]): string {
  const chunks = parts.map((part) => `${Buffer.byteLength(part).toString(16)};x=y\r\n${part}\r\n`);
  return `${OK}Transfer-Encoding: chunked\r\n\r\n${chunks.join('')}0\r\n`;
}

const bodyParts = fc.array(fc.string({ unit: 'binary', minLength: 1 }), { maxLength: 4 });

test('a body is the same in every framing, however it is split', () => {
  const property = fc.property(bodyParts, fc.integer({ min: 1, max: 60 }), (parts, size) => {
    const body = parts.join('');
    for (const response of [withLength(body), chunked(parts), `${OK}\r\n${body}`]) {
      assert.equal(parse(response, size).body, body);
    }
  });
  fc.assert(property, { seed: 1 });
});

test('a response that is cut off anywhere is a lost connection', () => {
  for (const response of [withLength('[1,2]'), chunked(['[1,', '2]'])]) {
    for (let length = 0; length < response.length; length++) {
      assert.throws(() => parse(response.slice(0, length)), { code: 'ECONNRESET' });
    }
  }
});

test('interim responses are skipped, repeated fields joined, and 204 and 304 have no body', () => {
  for (const status of [204, 304]) {
    const head = `HTTP/1.1 ${status} Fine\r\nWarning: a\r\nwarning: b\r\nContent-Length: 9\r\n\r\n`;
    const response = new ResponseParser().push(Buffer.from(`HTTP/1.1 100 Continue\r\n\r\n${head}`));
    assert.deepEqual(
      [response?.statusCode, response?.statusMessage, response?.headers['warning'], response?.body],
      [status, 'Fine', 'a, b', ''],
    );
  }
});

test('a response that is not HTTP is refused', () => {
  const chunks = `${OK}Transfer-Encoding: chunked\r\n\r\n`;
  for (const response of [
    'hello\r\n\r\n',
    `${OK}no colon\r\n\r\n`,
    `${OK}Content-Length: -1\r\n\r\n`,
    `${OK}Content-Length: 1\r\nContent-Length: 2\r\n\r\nab`,
    `${chunks}z\r\n`,
    `${chunks}1\r\nab\r\n`,
    'x'.repeat(20_000),
  ]) {
    assert.throws(() => parse(response), /not valid HTTP/);
  }
});

async function clientOf(t: TestContext, onRequest: (socket: Socket) => void): Promise<ApiClient> {
  const directory = mkdtempSync(join(tmpdir(), 'socket-request-'));
  const server = createServer((socket) => socket.once('data', () => onRequest(socket)));
  await once(server.listen(join(directory, 's')), 'listening');
  t.after(async () => {
    await once(server.close(), 'close');
    rmSync(directory, { recursive: true });
  });
  return new ApiClient(`unix://${directory}/s`);
}

test('a request does not wait for a server that keeps the connection open', async (t) => {
  const api = await clientOf(t, (socket) => socket.write(withLength('[1]')));
  assert.deepEqual(await api.get('/nodes'), [1]);
});

test('an aborted request closes its connection and rejects with the reason', async (t) => {
  const abort = new AbortController();
  const reason = new Error('interrupted');
  const api = await clientOf(t, () => abort.abort(reason));
  await assert.rejects(api.post('/wait', { signal: abort.signal }), reason);
  await assert.rejects(api.post('/wait', { signal: abort.signal }), reason);
});

test('a line break in a path or header is never sent', async (t) => {
  const api = await clientOf(t, (socket) => socket.end(withLength('"sent"')));
  await assert.rejects(api.get('/nodes/a\r\nb'), { code: 'ERR_UNESCAPED_CHARACTERS' });
  await assert.rejects(api.get('/nodes', {}, { A: 'a\r\nb' }), { code: 'ERR_INVALID_CHAR' });
});
