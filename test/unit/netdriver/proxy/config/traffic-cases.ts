import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { Agent, createServer } from 'node:http';
import http2 from 'node:http2';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { it } from 'node:test';
import {
  addCertificate,
  addServer,
  type Backend,
  deleteServer,
  disableServer,
  replaceCertificate,
  type Server,
  serversOf,
} from '../../../../../netdriver/proxy/config/index.ts';
import { supports } from '../../../../../netdriver/proxy/config/version.ts';
import type { RoutedTask } from '../../../../../netdriver/proxy/types.ts';
import type { KeyPair } from '../../../../../proto/gen/swarm/routes.ts';
import { eventually } from '../../../../support/eventually.ts';
import { selfSigned } from '../../../../support/tls-files.ts';
import { assertEchoes, echoServer, type OpenSite } from './site.ts';
import { route } from './tables.ts';

function serverOf(backend: Backend, task: RoutedTask): Server {
  return serversOf(backend, [task])[0] ?? assert.fail('no server');
}

async function keyPair(): Promise<KeyPair> {
  const { cert, key } = await selfSigned();
  return { chainPem: cert.trim(), keyPem: key };
}

function rsaKeyPair(bits: number): KeyPair {
  const args = `req -x509 -newkey rsa:${bits} -nodes -subj /CN=rsa -keyout -`.split(' ');
  const pem = execFileSync('openssl', args, { encoding: 'utf8', stdio: 'pipe' });
  const [keyPem = '', chainPem = ''] = pem.trim().split(/(?=-----BEGIN CERTIFICATE)/);
  return { chainPem, keyPem };
}

export function trafficCases(open: OpenSite): void {
  it('streams in both directions, with trailers over h2c', async (t) => {
    const site = await open(t);
    await site.addTask(
      'h1',
      'h1',
      createServer((request, response) => request.pipe(response)),
    );
    const h2c = http2.createServer((request, response) =>
      request.pipe(response).addTrailers({ 'grpc-status': '0' }),
    );
    await site.addTask('h2', 'h2', h2c);
    const maxBodyBytes = supports(site.proxy.environment.version, 'luaFilters') ? 1000 : 0;
    await site.serve([
      route('x.test/h1:80', 'h1'),
      route('x.test/h2:80,protocol=grpc', 'h2', { maxBodyBytes }),
    ]);
    for (const path of ['/h1', '/h2']) {
      const stream = site.stream('x.test', path, 'POST');
      for (const message of ['one', 'two', 'three']) {
        stream.write(message);
        assert.equal(String(await once(stream, 'data')), message);
      }
      if (path === '/h2')
        assert.equal((await once(stream.end(), 'trailers'))[0]['grpc-status'], '0');
    }
  });

  it('aborts a request to a silent task when its client leaves', async (t) => {
    const site = await open(t);
    const onRequest = t.mock.fn();
    const server = createServer(onRequest);
    await site.addTask('web', 'web', server);
    await site.serve([route('x.test:80', 'web')]);
    for (const isStreaming of [true, false]) {
      for (const start of [
        () => site.request('x.test', '/'),
        () => site.stream('x.test', '/', 'GET'),
      ]) {
        const client: Writable = start().end();
        const [{ socket }, response] = await once(server, 'request');
        if (isStreaming) await Promise.all([once(client, 'response'), response.write('a')]);
        client.destroy();
        await eventually(() => assert.equal(socket.destroyed, true));
      }
    }
    assert.equal(onRequest.mock.callCount(), 4);
  });

  it('gives each client its own h2c connection, and closes it when idle', async (t) => {
    const site = await open(t);
    const sessions = new Set<http2.Http2Session>();
    const server = http2.createServer((request, response) => request.pipe(response).write('a'));
    await site.addTask(
      'h2',
      'h2',
      server.on('stream', ({ session }) => session && sessions.add(session)),
    );
    await site.serve([route('x.test:80,protocol=grpc', 'h2')]);
    const streams: http2.ClientHttp2Stream[] = [];
    while (streams.length < 2) {
      const stream = site.stream('x.test', '/', 'POST');
      await once(stream, 'data');
      streams.push(stream);
    }
    assert.equal(sessions.size, 2);
    for (const stream of streams) stream.end();
    await eventually(() =>
      assert.deepEqual(
        [...sessions].map(({ destroyed }) => destroyed),
        [true, true],
      ),
    );
  });

  it('fails no keep-alive request or WebSocket while tasks change and it reloads', async (t) => {
    const site = await open(t);
    const { version } = site.proxy.environment;
    const routes = [route('x.test:80', 'web'), route('y.test:80')];
    let task = await site.addTask('web');
    const [backend] = await site.serve(routes);
    const socket = await site.webSocket('y.test');
    const agent = new Agent({ keepAlive: true });
    const outcomes = new Set<unknown>();
    let isRunning = true;
    const clients = ['GET', 'POST', 'POST'].map(async (method) => {
      while (isRunning)
        outcomes.add(await site.outcome('x.test', '/', { agent, method }).catch(String));
    });
    try {
      for (const id of ['v1', 'v2']) {
        const old = serverOf(backend, task).name;
        await eventually(async () =>
          assert.match(await site.proxy.send('show info'), /CurrConns: [3-9]/),
        );
        site.tasks.delete('web');
        task = await site.addTask('web', id);
        await site.proxy.run(
          ...addServer(backend, serverOf(backend, task), version),
          disableServer(backend.name, old),
        );
        await eventually(() => site.proxy.run(deleteServer(backend.name, old, version)));
        await eventually(() => assert.equal(outcomes.has(`${id} /`), true));
        await site.serve(routes);
      }
    } finally {
      isRunning = false;
      await Promise.all(clients);
    }
    outcomes.delete('web /');
    assert.deepEqual([...outcomes], ['v1 /', 'v2 /']);
    await assertEchoes(socket);
  });

  it('keeps an idle client connection through a reload, and closes idle ones to tasks', async (t) => {
    const site = await open(t);
    const server = Object.assign(echoServer('web'), { keepAliveTimeout: 0 });
    await site.addTask('web', 'web', server);
    await site.serve([route('x.test:80', 'web')]);
    const agent = new Agent({ keepAlive: true });
    const [[request]] = await Promise.all([
      once(server, 'request'),
      site.http('x.test', '/', { agent }),
    ]);
    await eventually(() => assert.equal(request.socket.destroyed, true));
    await site.serve([route('x.test:80', 'b')]);
    const { seen, headers } = await site.http('x.test', '/', { agent, method: 'POST' });
    assert.deepEqual([seen?.task, headers.connection], ['b', 'close']);
  });

  it("relays each HTTP/2 request on its own connection, with the client's address", async (t) => {
    const site = await open(t);
    await site.serve([route('x.test:80,tls=internal')]);
    await site.proxy.startRelaying();
    const session = site.stream('x.test', '/', 'POST').session as http2.ClientHttp2Session;
    for (let count = 0; count < 2; count++) {
      const request = session.request({ ':authority': 'x.test', 'swarm-relay': 'canary/http/no' });
      const { headers } = JSON.parse(await text(request));
      assert.deepEqual(
        [headers['x-forwarded-for'], headers['swarm-relay']],
        ['127.0.0.1', undefined],
      );
    }
    assert.match(await site.proxy.send('show stat relayed 1 -1 typed'), /conn_tot.*:3$/m);
  });

  it('reuses connections to a server that was added at runtime', async (t) => {
    const site = await open(t);
    const [backend] = await site.serve([route('x.test:80', 'web')]);
    const sockets: unknown[] = [];
    const task = await site.addTask(
      'web',
      'web',
      echoServer('web').on('request', ({ socket }) => sockets.push(socket)),
    );
    await site.proxy.run(
      ...addServer(backend, serverOf(backend, task), site.proxy.environment.version),
    );
    for (let count = 0; count < 20; count++) await site.http('x.test');
    assert.notEqual(new Set(sockets).size, sockets.length);
  });

  it('avoids a dead task until it listens again', async (t) => {
    const site = await open(t);
    const server = echoServer('dead');
    const task = await site.addTask('a', 'dead', server);
    await site.serve([route('x.test:80')]);
    server.close();
    for (let count = 0; count < 4; count++)
      assert.equal(await site.outcome('x.test', '/', { method: 'POST' }), 'a /');
    await eventually(() => assert.match(site.proxy.log.join(), /dead\S+ is DOWN/));
    server.listen(task.ports.get(80), task.address);
    await eventually(async () => assert.equal(await site.outcome('x.test'), 'dead /'));
  });

  it('repeats an unanswered GET, but not a POST', async (t) => {
    const site = await open(t);
    const methods: unknown[] = [];
    const server = createServer((request, response) =>
      methods.push(request.method) < 3 ? request.socket.destroy() : response.end(),
    );
    await site.addTask('web', 'web', server);
    await site.serve([route('x.test:80', 'web')]);
    assert.equal(await site.outcome('x.test', '/', { method: 'POST' }), 502);
    assert.equal(await site.outcome('x.test'), 200);
    assert.deepEqual(methods, ['POST', 'GET', 'GET']);
  });

  it('answers 502 on reused connections too, so that clients do not repeat a POST', async (t) => {
    const site = await open(t);
    const server = createServer(async (request, response) => {
      const { url, socket } = request;
      await once(request.resume(), 'end');
      if (url === '/') response.end();
      if (url === '/reset') socket.resetAndDestroy();
      if (url === '/close') socket.end();
    });
    await site.addTask('web', 'web', server);
    await site.serve([
      route('x.test:80', 'web'),
      route('slow.test:80', 'web', { timeoutMs: 100 }),
      route('filtered.test:80,max-body=1m', 'web'),
    ]);
    const agent = new Agent({ keepAlive: true });
    t.after(() => agent.destroy());
    for (const path of ['/close', '/reset']) {
      await site.http('x.test', '/', { agent });
      assert.equal(await site.outcome('x.test', path, { method: 'POST', agent }), 502);
      await site.h2('x.test');
      assert.equal((await site.h2('x.test', path, 'order')).status, 502);
    }
    assert.equal((await site.h2('slow.test', '/silent', 'order')).status, 504);
    assert.equal(await site.outcome('filtered.test', '/close', { method: 'POST' }), 502);
    // HAProxy logs a stream when it frees it.
    await eventually(() =>
      assert.equal(site.proxy.log.filter((line) => / web:\S+ 50[24] /.test(line)).length, 6),
    );
  });

  it('does not log a request that its client cancels as a server error', async (t) => {
    const site = await open(t);
    if (!supports(site.proxy.environment.version, 'luaFilters')) return t.skip('needs HAProxy 2.6');
    const server = createServer();
    await site.addTask('web', 'web', server);
    await site.serve([route('x.test:80', 'web')]);
    for (const start of [
      () => site.stream('x.test', '/', 'POST'),
      () => site.request('x.test', '/', { method: 'POST' }),
    ]) {
      site.proxy.log.length = 0;
      const client = start().end('order');
      const [request] = await once(server, 'request');
      await once(request.resume(), 'end');
      client.destroy(new Error('cancelled'));
      const line = await eventually(
        () => site.proxy.log.find((text) => text.includes(' web:')) ?? assert.fail(),
      );
      assert.match(line, / web:\S+ (-1|400) /);
    }
  });

  it('honours the sticky cookie of another node, until its task stops', async (t) => {
    const [one, two] = [await open(t), await open(t)];
    const routes = [route('x.test/app:80,sticky=seat', 'web')];
    const task = await one.addTask('web', 'first');
    await two.addTask('web', 'second');
    await one.serve(routes);
    const [backend] = await two.serve(routes);
    const server = serverOf(backend, task);
    const [cookie] = String((await one.http('x.test', '/app')).headers['set-cookie']).split(';');
    const visit = () =>
      two.outcome('x.test', '/app', { headers: { cookie: `${cookie}; seat=other` } });
    for (let round = 0; round < 2; round++) {
      await two.proxy.run(...addServer(backend, server, two.proxy.environment.version));
      for (let count = 0; count < 3; count++) assert.equal(await visit(), 'first /app');
      await two.proxy.run(disableServer(backend.name, server.name));
      assert.equal(await visit(), 'second /app');
    }
  });

  it("prefers a host's RSA certificate to a wildcard, and skips a weak one", async (t) => {
    const site = await open(t);
    const hosts = {
      '*.x.test': { certificate: await keyPair() },
      'own.x.test': { certificate: rsaKeyPair(2048) },
      'weak.x.test': { certificate: rsaKeyPair(1024) },
    };
    await site.serve(
      Object.keys(hosts).map((host) => route(`${host}:80`)),
      { hosts },
    );
    assert.equal(await site.certificateFor('own.x.test'), hosts['own.x.test'].certificate.chainPem);
    assert.equal(await site.certificateFor('weak.x.test'), hosts['*.x.test'].certificate.chainPem);
  });

  it('presents a certificate for its host only, and changes it without a reload', async (t) => {
    const site = await open(t);
    const { directory, fallbackCertificate } = site.proxy.environment;
    const routes = ['*.x.test', 'bad.test', 'new.test'].map((host) => route(`${host}:80`));
    const wildcard = await keyPair();
    const hosts = {
      '*.x.test': { certificate: wildcard },
      'bad.test': { certificate: { ...wildcard, keyPem: fallbackCertificate.keyPem } },
    };
    await site.serve(routes, { hosts });
    const before = site.render(routes, { hosts });
    assert.match(before.hosts[1]?.certificateError ?? '', /matches the key/);
    assert.equal(await site.certificateFor('A.x.test'), wildcard.chainPem);
    for (const name of ['', 'localhost', 'bad.test', 'new.test'])
      assert.equal(await site.certificateFor(name), fallbackCertificate.chainPem.trim());
    assert.equal((await site.h2('unknown.test')).status, 404);
    for (const commands of [addCertificate, replaceCertificate]) {
      const certificate = await keyPair();
      const after = site.render(routes, { hosts: { ...hosts, 'new.test': { certificate } } });
      assert.equal(after.reloadKey, before.reloadKey);
      await site.proxy.run(...commands(after.hosts[2]?.certificate ?? assert.fail(), directory));
      for (const name of ['new.test', 'new.test.'])
        assert.equal(await site.certificateFor(name), certificate.chainPem);
    }
  });
}
