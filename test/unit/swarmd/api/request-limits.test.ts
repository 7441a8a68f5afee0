import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { checkJsonLimits } from '../../../../common/formats/json/limits.ts';
import { JsonReader } from '../../../../common/formats/json/reader.ts';
import { REQUEST_LIMITS, RESPONSE_LIMITS } from '../../../../common/limits/http.ts';
import fc from '../../../support/fast-check.ts';
import { testCluster } from '../cluster-api/cluster.ts';
import { apiBench } from './bench.ts';
import { serve } from './served.ts';

const HUGE = ' '.repeat(REQUEST_LIMITS.bodyBytes.max * 2);
const JSON_TYPE = 'Content-Type: application/json';
const SIZED = `${JSON_TYPE}\r\nContent-Length: ${HUGE.length}\r\n\r\n${HUGE}`;
const CHUNKED = `${JSON_TYPE}\r\nTransfer-Encoding: chunked\r\n\r\n${HUGE.length.toString(16)}\r\n${HUGE}\r\n0\r\n\r\n`;
const post = (path: string, rest: string) => `POST ${path} HTTP/1.1\r\nHost: x\r\n${rest}`;

/** Like Python's http.client: reads nothing until the whole request is written. */
async function writeThenRead(path: string, request: string): Promise<string> {
  const socket = connect({ path, allowHalfOpen: true }).pause();
  await once(socket, 'connect');
  await new Promise<void>((resolve, reject) => {
    socket.once('error', reject).write(request, (error) => (error ? reject(error) : resolve()));
  });
  return text(socket.end());
}

test('a client that writes an oversized request before it reads gets its answer', async (t) => {
  const { socketPath, node } = await serve(t);
  node.engine.images.load = async (archive) => {
    for await (const _chunk of archive) throw new Error('no tar');
    return [];
  };
  const tooLarge = /^HTTP\/1.1 400 .*request body.*: \d+ bytes is over the limit of 8388608 bytes/s;
  const cases = [
    [post('/services/create', SIZED), tooLarge],
    [post('/services/create', CHUNKED), tooLarge],
    [post('/services/create', `Connection: close\r\n${SIZED}`), tooLarge],
    [post('/services/create', `Connection: close\r\n${CHUNKED}`), tooLarge],
    [post('/exec/x/start', `Connection: Upgrade\r\nUpgrade: tcp\r\n${SIZED}`), tooLarge],
    [post('/images/load', SIZED), /"error":"no tar"/],
    [post('/nowhere', `Connection: close\r\n${SIZED}`), /^HTTP\/1.1 404 /],
    [post('/info', `X: ${'x'.repeat(HUGE.length)}\r\n\r\n`), /^HTTP\/1.1 400 .*limit of 4194304/s],
  ] as const;
  for (const [request, answer] of cases) {
    assert.match(await writeThenRead(socketPath, request), answer, request.slice(0, 100));
  }
});

test('the connection serves the next request after an oversized body', async (t) => {
  const bench = await serve(t);
  const client = await bench.raw(
    `${post('/services/create', CHUNKED)}GET /_ping HTTP/1.1\r\nHost: x\r\n\r\n`,
  );
  assert.match(String(await client.until('200 OK')), /^HTTP\/1.1 400 /);
  client.socket.destroy();
});

test('the cluster API answers oversized bodies, also those that it forwards', async (t) => {
  const { socketPath, worker } = await testCluster(t);
  const { id } = await worker.node.engine.create({ Image: 'alpine' }, { name: 'web' });
  for (const path of ['/containers/create', '/services/create', `/containers/${id}/update`]) {
    for (const body of [SIZED, CHUNKED]) {
      const answer = await writeThenRead(socketPath, post(path, body));
      assert.match(answer, /^HTTP\/1.1 400 .*over the limit/s, path);
    }
  }
});

test('oversized JSON, URLs and headers get a short 400 with field, value and limit', async () => {
  const { app } = await apiBench();
  const refusal = async (url: string, payload = '', headers = {}) => {
    const method = payload ? 'POST' : 'GET';
    const all = { 'content-type': 'application/json', ...headers };
    const response = await app.inject({ method, url, payload, headers: all });
    const { message } = response.json();
    assert.equal(response.statusCode, 400, message);
    assert.ok(message.length <= RESPONSE_LIMITS.errorMessage.max);
    return message;
  };
  const nested = `${'['.repeat(100_000)}"\\u0000"${']'.repeat(100_000)}`;
  const keys = Array.from({ length: 40_000 }, (_, index) => `"k${index}":true`).join();
  const create = '/services/create';
  const cases = [
    [/Labels: 100001 levels is over the limit of 100 levels/, create, `{"Labels":${nested}}`],
    [/Labels: 40000 is over the limit of 32768/, create, `{"Labels":{${keys}}}`],
    [
      /A\.Args: 300003 is over the limit of 200000/,
      create,
      `{"A":{"Args":[${'0,'.repeat(300_000)}0]}}`,
    ],
    [
      /Replicas must be an integer between .* found 1e\+30/,
      create,
      '{"Mode":{"Replicated":{"Replicas":1e30}}}',
    ],
    [
      /MaxFailureRatio must be a finite number, found Infinity/,
      create,
      '{"UpdateConfig":{"MaxFailureRatio":1e999}}',
    ],
    [
      /BlkioWeight must be an integer from 0 to 65535, found 65536/,
      '/containers/create',
      '{"Image":"a","HostConfig":{"BlkioWeight":65536}}',
    ],
    [
      /^X-Registry-Auth: 70000 bytes is over/,
      create,
      '{}',
      { 'x-registry-auth': 'e'.repeat(70_000) },
    ],
    [/^filters: 100000 levels/, `/tasks?filters=${nested}`],
    [
      /^filters: 30000 is over/,
      `/tasks?filters={"id":[${Array.from({ length: 30_000 }, (_, id) => `"${id}"`)}]}`,
    ],
    [/^filters: 2000000 characters/, `/tasks?filters=${'x'.repeat(2e6)}`],
    [/characters omitted.* is not JSON$/, `/tasks?filters=${'x'.repeat(1e6)}`],
    [/^query: 30001 is over the limit of 20000/, `/tasks?${'a&'.repeat(30_000)}`],
    [/^path: 5010 characters/, `/services/${'x'.repeat(5_000)}`],
    [/^since or until: 400 characters/, `/events?since=${'9'.repeat(400)}`],
  ] as const;
  for (const [message, url, payload, headers] of cases) {
    assert.match(await refusal(url, payload, headers), message);
  }
});

test('the JSON limits count structure, not the punctuation inside strings', () => {
  const punctuation = fc.string({ unit: fc.constantFrom(...'[]{}",:\\a') });
  fc.assert(
    fc.property(punctuation, fc.integer({ min: 95, max: 105 }), (noise, depth) => {
      let value: unknown = noise.repeat(200);
      for (let level = 0; level < depth; level++)
        value = level % 2 ? { [noise]: value } : [noise, value];
      const check = () => checkJsonLimits(JSON.stringify(value), 'body');
      if (depth <= REQUEST_LIMITS.jsonDepth.max) check();
      else assert.throws(check, new RegExp(`: ${depth} levels`));
    }),
    { seed: 1 },
  );
});

test('base64 with megabytes of whitespace is checked in linear time', () => {
  const json = new JsonReader({ Data: `${' '.repeat(4_000_000)}!` });
  assert.throws(() => json.bytes('Data'), /Data must be base 64/);
});

test('a filter whose pattern backtracks is refused', async () => {
  const { call, node } = await apiBench();
  await node.engine.create({ Image: 'alpine' }, { name: 'a'.repeat(60) });
  const { status, json } = await call('GET', '/containers/json?all=1&filters={"name":["(a*)*b"]}');
  assert.equal(status, 400);
  assert.match(json.message, /^filters: .* is over the limit of .* seconds/);
});
