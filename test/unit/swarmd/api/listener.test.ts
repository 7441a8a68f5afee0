import 'reflect-metadata';
import assert from 'node:assert/strict';
import { existsSync, statSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import http from 'node:http';
import https from 'node:https';
import { join } from 'node:path';
import { test } from 'node:test';
import { systemClock } from '../../../../common/async/clock.ts';
import { createApiServer, type ListenAddress, Listener } from '../../../../swarmd/api/index.ts';
import { onEnd, tempDir } from '../../../support/cleanup.ts';
import { deafServer } from '../../../support/loopback.ts';
import { selfSigned } from '../../../support/tls-files.ts';
import { apiBench } from './bench.ts';
import { answered, serve, textOf } from './served.ts';

test('a socket that a killed daemon left is replaced, and is not for everybody', async (t) => {
  const directory = await tempDir(t);
  const path = join(directory, 'swarmd.sock');
  await writeFile(path, '');
  const { node } = await apiBench();
  const server = createApiServer(
    { node, clock: systemClock },
    { listen: [{ kind: 'unix', path }] },
  );
  await server.start();
  assert.equal(statSync(path).mode & 0o777, 0o660);
  await server.stop();
  assert.equal(existsSync(path), false);
});

test('where the API cannot listen it says why, and which option says where', async (t) => {
  const { node } = await apiBench();
  const start = (address: ListenAddress) => {
    const server = createApiServer({ node, clock: systemClock }, { listen: [address] });
    onEnd(t, () => server.stop());
    return server.start();
  };
  const busy = await deafServer(t);
  const [host = '', port] = busy.split(':');
  await assert.rejects(start({ kind: 'tcp', host, port: Number(port) }), {
    code: 'SWM_FAILED_PRECONDITION',
    message: `the API cannot listen on ${busy}: another process already listens there`,
    hint: 'Stop the other process, or choose another --host.',
  });
  const path = join(await tempDir(t), 'none', 'x.sock');
  await assert.rejects(start({ kind: 'unix', path }), {
    message: `the API cannot listen on ${path}: permission denied, or the directory does not exist`,
  });
});

test('the socket of a daemon that runs is not taken from it', async (t) => {
  const { node, socketPath, request } = await serve(t);
  const second = createApiServer(
    { node, clock: systemClock },
    { listen: [{ kind: 'unix', path: socketPath }] },
  );
  onEnd(t, () => second.stop());
  await assert.rejects(second.start(), {
    message: `the API cannot listen on ${socketPath}: another process already listens there`,
  });
  const ping = request('GET', '/_ping');
  assert.equal((await answered(ping)).statusCode, 200);
});

test('stopping ends the open streams', async (t) => {
  const directory = await tempDir(t);
  const path = join(directory, 'swarmd.sock');
  const { node } = await apiBench();
  const server = createApiServer(
    { node, clock: systemClock },
    { listen: [{ kind: 'unix', path }] },
  );
  await server.start();
  const events = http.request({ socketPath: path, path: '/events' });
  events.end();
  const response = await answered(events);
  const closed = new Promise((resolve) => response.once('close', resolve));
  response.on('error', () => {});
  await server.stop();
  await closed;
});

test('requests of one connection follow each other', async (t) => {
  const bench = await serve(t);
  const client = await bench.raw(
    'POST /containers/nope/start HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}' +
      'GET /_ping HTTP/1.1\r\nHost: x\r\nConnection: close\r\n\r\n',
  );
  await client.ended;
  const text = client.received().toString();
  assert.match(text, /^HTTP\/1\.1 404[\s\S]*HTTP\/1\.1 200[\s\S]*OK$/);
});

test('over TCP, TLS asks for a certificate of its CA', async (t) => {
  const { cert, key } = await selfSigned();
  const { node } = await apiBench();
  const server = createApiServer(
    { node, clock: systemClock },
    { listen: [{ kind: 'tcp', host: '127.0.0.1', port: 0, tls: { cert, key, ca: cert } }] },
  );
  await server.start();
  onEnd(t, () => server.stop());
  const ping = (options: https.RequestOptions) => {
    const target = { host: '127.0.0.1', port: server.ports[0], path: '/_ping', ca: cert };
    const request = https.request({ ...target, checkServerIdentity: () => undefined, ...options });
    request.end();
    return answered(request);
  };
  assert.equal((await ping({ cert, key })).statusCode, 200);
  await assert.rejects(ping({}));
});

test('over TCP, a web page in a browser of this machine gets no answer', async (t) => {
  const { node } = await apiBench();
  const server = createApiServer(
    { node, clock: systemClock },
    { listen: [{ kind: 'tcp', host: '127.0.0.1', port: 0 }] },
  );
  await server.start();
  onEnd(t, () => server.stop());
  const [port] = server.ports;
  const ask = async (headers: http.OutgoingHttpHeaders, options: http.RequestOptions = {}) => {
    const target = { host: '127.0.0.1', port, path: '/_ping', headers, ...options };
    const request = http.request(target);
    request.end();
    const answer = await answered(request);
    return [answer.statusCode, await textOf(answer)] as const;
  };
  // What clients of the API send, and a person who types the address.
  const own = `127.0.0.1:${port}`;
  for (const headers of [
    {},
    { host: `localhost:${port}` },
    { host: `[::1]:${port}` },
    { host: 'api.moby.localhost' },
    { 'sec-fetch-site': 'none' },
    { 'sec-fetch-site': 'same-origin', origin: `http://${own}` },
  ]) {
    assert.deepEqual(await ask(headers), [200, 'OK'], JSON.stringify(headers));
  }
  const page = { method: 'POST', path: '/containers/nope/start' };
  for (const headers of [
    { host: 'page.example' },
    { host: `127.0.0.1.page.example:${port}` },
    { origin: 'http://page.example', 'content-type': 'text/plain' },
    { origin: 'null' },
    { 'sec-fetch-site': 'cross-site' },
    { 'sec-fetch-site': 'same-site' },
  ]) {
    assert.equal((await ask(headers, page))[0], 403, JSON.stringify(headers));
    // As a connection that is to carry input.
    const upgrade = { ...headers, connection: 'Upgrade', upgrade: 'tcp' };
    assert.equal((await ask(upgrade, page))[0], 403, JSON.stringify(upgrade));
  }
});

test('a public port accepts only small requests', async (t) => {
  const answer = (_request: http.IncomingMessage, response: http.ServerResponse) => {
    response.end('up 1');
  };
  const address = { kind: 'tcp', host: '127.0.0.1', port: 0 } as const;
  const listener = new Listener(answer, address, { option: '--metrics-addr' });
  await listener.start();
  onEnd(t, () => listener.stop());
  const ask = async (length: number) => {
    const headers = { filler: 'x'.repeat(length) };
    const request = http.request({ host: '127.0.0.1', port: listener.port, headers });
    request.end();
    return (await answered(request)).statusCode;
  };
  assert.equal(await ask(1_000), 200);
  assert.equal(await ask(20_000), 431);
});
