import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type RequestOptions } from 'node:http';
import { createSecureServer } from 'node:http2';
import { connect } from 'node:net';
import type { Writable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { it } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { WebSocketServer } from 'ws';
import { supports } from '../../../../../netdriver/proxy/config/version.ts';
import { LOOPBACK } from '../../../../support/loopback.ts';
import { pemFor } from '../../../../support/route-secrets.ts';
import { assertEchoes, type OpenSite } from './site.ts';
import { route } from './tables.ts';

const PROXY = '127.0.0.9';
const CLAIMS = { 'x-forwarded-for': '192.0.2.1', 'x-forwarded-proto': 'https' };

export function optionCases(open: OpenSite): void {
  it('redirects with the method, path, query and port', async (t) => {
    const site = await open(t);
    const routes = [
      route('x.test:80,tls=internal,hsts=1h'),
      route('host=www.test,redirect=x.test,tls=internal'),
      route('host=old.test,redirect=x.test'),
    ];
    await site.serve(routes, { listeners: { httpsPort: 8443 } });
    const { status, headers } = await site.http('x.test:8080', '/a%20b?c=%2F', { method: 'POST' });
    assert.deepEqual(
      [status, headers.location, headers['strict-transport-security']],
      [308, 'https://x.test:8443/a%20b?c=%2F', undefined],
    );
    assert.equal((await site.http('www.test', '/a?b')).headers.location, 'https://x.test:8443/a?b');
    assert.equal(
      (await site.h2('www.test:8443', '/a?b')).headers.location,
      'https://x.test:8443/a?b',
    );
    assert.equal((await site.http('old.test', '/a?b')).headers.location, 'http://x.test/a?b');
    assert.equal((await site.h2('x.test')).headers['strict-transport-security'], 'max-age=3600');
  });

  it('keeps redirects within a stripped prefix, only with rewrite-redirects', async (t) => {
    const site = await open(t);
    const app = createServer(({ headers }, response) =>
      response.writeHead(302, { location: String(headers['x-to']) }).end(),
    );
    await site.addTask('app', 'app', app);
    await site.serve([
      route('x.test/a.b:80,strip-prefix,rewrite-redirects', 'app'),
      route('y.test/a.b:80,strip-prefix', 'app'),
    ]);
    const location = async (host: string, path: string, to = '/') =>
      (await site.http(host, path, { headers: { 'x-to': to } })).headers.location;
    for (const [to, wanted = to] of [
      ['/login?next=/', '/a.b/login?next=/'],
      ['/', '/a.b/'],
      ['/aXb/c', '/a.b/aXb/c'],
      ['/a.bc', '/a.b/a.bc'],
      ['http://x.test:8080/docs/?q', '/a.b/docs/?q'],
      ['/a.b/login'],
      ['login'],
      ['//other.test/'],
      ['http://x.test/sso/'],
      ['http://other.test/docs/'],
    ])
      assert.equal(await location('x.test', '/a.b/docs', to), wanted);
    assert.equal(await location('x.test', '/a.b'), '/a.b/');
    assert.equal(await location('x.test', '/a.b?q=%2F'), '/a.b/?q=%2F');
    assert.equal(await location('y.test', '/a.b', '/login'), '/login');
  });

  it('speaks TLS to a task, with the host as its server name', async (t) => {
    const site = await open(t);
    const pem = await pemFor('task.internal');
    const app = createSecureServer({ key: pem, cert: pem, allowHTTP1: true }, (request, response) =>
      response.end(`${(request.socket as TLSSocket).servername} ${request.httpVersion}`),
    );
    new WebSocketServer({ server: app as never }).on('connection', (socket) =>
      socket.on('message', (data) => socket.send(data)),
    );
    await site.addTask('app', 'app', app);
    await site.serve([route('x.test:80,protocol=https', 'app')]);
    assert.equal((await site.http('X.test:81')).body, 'x.test 2.0');
    await assertEchoes(await site.webSocket('x.test'));
  });

  it("replaces a client's forwarding headers", async (t) => {
    const site = await open(t);
    await site.serve([route('x.test:80'), route('y.test:80,tls=internal')]);
    const names = [
      'Forwarded',
      'X-Real-IP',
      'X-Forwarded-Host',
      'X-Forwarded-Other',
      'X_Forwarded_For',
    ];
    const headers = { ...CLAIMS, ...Object.fromEntries(names.map((name) => [name, 'canary'])) };
    const { seen } = await site.http('x.test:81', '/', { headers, localAddress: PROXY });
    assert.deepEqual(seen?.headers, {
      host: 'x.test:81',
      'x-forwarded-for': PROXY,
      'x-forwarded-proto': 'http',
      'x-forwarded-host': 'x.test:81',
      'x-forwarded-port': '81',
      'x-real-ip': PROXY,
    });
    assert.equal((await site.http('y.test', '/', { headers })).headers.location, 'https://y.test/');
    const secure = (await site.h2('y.test')).seen?.headers;
    assert.deepEqual(secure, {
      ...secure,
      'x-forwarded-for': '127.0.0.1',
      'x-forwarded-proto': 'https',
      'x-forwarded-port': '443',
    });
  });

  it('takes the client and the scheme from trusted proxies', async (t) => {
    const site = await open(t);
    const routes = [route(`x.test:80,tls=internal,allow=192.0.2.0/24,allow=::/0,allow=${PROXY}`)];
    await site.serve(routes, { listeners: { trustedProxies: [`${PROXY}/32`, '10.0.0.0/8'] } });
    const via = (chain: string | string[]) =>
      site.http('x.test', '/', {
        localAddress: PROXY,
        headers: { ...CLAIMS, 'x-forwarded-for': chain },
      });
    for (const [chain, expected] of Object.entries({
      '192.0.2.1': '192.0.2.1',
      '192.0.2.1:5000': '192.0.2.1',
      '::ffff:192.0.2.1': '192.0.2.1',
      '2001:db8::1': '2001:db8::1',
      '[2001:db8::1]:5000': '2001:db8::1',
      '198.51.100.1, 192.0.2.1, 10.0.0.1': '192.0.2.1',
      '192.0.2.1, 198.51.100.1': 403,
      '192.0.2.1, unknown': 403,
    })) {
      const { seen, status } = await via(chain);
      assert.equal(seen?.headers['x-real-ip'] ?? status, expected, chain);
      if (seen) assert.equal(seen.headers['x-forwarded-for'], `${chain}, ${PROXY}`);
    }
    assert.equal(
      (await via(['198.51.100.1', '192.0.2.1'])).seen?.headers['x-forwarded-for'],
      `192.0.2.1, ${PROXY}`,
    );
    assert.equal(await site.outcome('x.test', '/', { localAddress: PROXY }), 308);
    assert.equal(await site.outcome('x.test', '/', { headers: CLAIMS }), 403);
  });

  it('accepts the PROXY protocol from trusted proxies only', async (t) => {
    const site = await open(t);
    await site.serve([route('x.test:80')], {
      listeners: { trustedProxies: [`${PROXY}/32`], proxyProtocol: true },
    });
    const from = (localAddress: string): Promise<string> => {
      const socket = connect({ host: LOOPBACK, port: site.proxy.httpPort, localAddress });
      socket.write(
        'PROXY TCP6 2001:db8::1 2001:db8::2 1 80\r\nGET / HTTP/1.0\r\nHost: x.test\r\nX-Forwarded-For: 192.0.2.1\r\n\r\n',
      );
      return text(socket);
    };
    assert.match(await from(PROXY), /"x-forwarded-for":"2001:db8::1"/);
    assert.match(await from('127.0.0.8'), /^HTTP\/1.1 400/);
    assert.equal(await site.outcome('x.test'), 'a /');
  });

  it('caches accepted credentials for their secret only', async (t) => {
    const site = await open(t);
    const other = route('y.test:80,basic-auth=users');
    await site.serve([
      route('x.test:80,basic-auth=users'),
      { ...other, htpasswd: other.htpasswd.replace('ann', 'bob') },
      route('z.test:80,basic-auth=users,tls=internal'),
    ]);
    for (let round = 0; round < 2; round++) {
      assert.equal(await site.outcome('x.test', '/', { auth: 'ann:secret' }), 'a /');
      assert.equal(await site.outcome('x.test', '/', { auth: 'ann:wrong' }), 401);
      assert.equal(await site.outcome('y.test', '/', { auth: 'ann:secret' }), 401);
    }
    assert.match(await site.proxy.send('show table credentials'), /used:1\b/);
    assert.equal((await site.http('x.test')).headers['www-authenticate'], 'Basic realm="x.test"');
    assert.equal(await site.outcome('z.test'), 308);
  });

  it('throttles the password checks of a client, but not accepted credentials', async (t) => {
    const site = await open(t);
    const guarded = route('x.test:80,basic-auth=users');
    const htpasswd = `${guarded.htpasswd}bob:$2y$10$${'a'.repeat(53)}`;
    await site.serve([{ ...guarded, htpasswd }]);
    const login = (auth: string, localAddress = '127.0.0.8') =>
      site.outcome('x.test', '/', { auth, localAddress });
    assert.equal(await login('ann:secret'), 'a /');
    const outcomes = await Promise.all(Array.from({ length: 40 }, () => login('ann:wrong')));
    assert.deepEqual(new Set(outcomes), new Set([401, 429]));
    assert.equal(await login('ann:secret'), 'a /');
    assert.equal(await login('ann:wrong', '127.0.0.7'), 401);
  });

  it('limits bodies with and without a length', async (t) => {
    const site = await open(t);
    if (!supports(site.proxy.environment.version, 'luaFilters')) return t.skip('needs HAProxy 2.6');
    await site.serve([route('x.test:80,max-body=40000')]);
    const post: RequestOptions = { method: 'POST', headers: { connection: 'keep-alive' } };
    const chunked: RequestOptions = { ...post, headers: { 'transfer-encoding': 'chunked' } };
    for (const send of [
      (body: string) => site.http('x.test', '/', post, body),
      (body: string) => site.http('x.test', '/', chunked, body),
      (body: string) => site.h2('x.test', '/', body),
    ]) {
      assert.equal((await send('a'.repeat(40_000))).seen?.bytes, 40_000);
      assert.equal((await send('a'.repeat(40_001))).status, 413);
    }
    assert.equal((await site.h2('x.test')).status, 200);
    await assertEchoes(await site.webSocket('x.test'), 'a'.repeat(50_000));
  });

  it('aborts an upload that exceeds max-body, and lets its sender finish', async (t) => {
    const site = await open(t);
    if (!supports(site.proxy.environment.version, 'luaFilters')) return t.skip('needs HAProxy 2.6');
    const server = createServer();
    await site.addTask('sink', 'sink', server);
    await site.serve([route('x.test:80,max-body=5', 'sink')]);
    for (const start of [
      () => site.request('x.test', '/', { method: 'POST' }),
      () => site.stream('x.test', '/', 'POST'),
    ]) {
      const upload: Writable = start();
      upload.write('12345');
      const [request] = await once(server, 'request');
      let received = '';
      request.on('data', (chunk: Buffer) => {
        received += chunk;
      });
      const [[error], [reply]] = await Promise.all([
        once(request, 'error'),
        once(upload, 'response'),
        new Promise((resolve, reject) =>
          upload.write(Buffer.alloc(6_000_000), (failure) =>
            failure ? reject(failure) : resolve(upload.end()),
          ),
        ),
      ]);
      assert.deepEqual([error.message, reply.statusCode ?? reply[':status']], ['aborted', 413]);
      assert.ok(received.length <= 5);
    }
  });

  it('times out responses, and leaves event streams and WebSockets to idle-timeout', async (t) => {
    const site = await open(t);
    const server = createServer();
    await site.addTask('slow', 'slow', server);
    await site.serve([
      route('x.test:80', 'slow', { timeoutMs: 100 }),
      route('y.test:80', 'a', { idleTimeoutMs: 100 }),
    ]);
    const request = site.request('x.test', '/', { headers: { accept: 'text/event-stream' } }).end();
    const [, source] = await once(server, 'request');
    source.write('data: 1\n\n');
    const [events] = await once(request, 'response');
    assert.equal(await site.outcome('x.test'), 504);
    await once(await site.webSocket('y.test'), 'close');
    source.end('data: 2\n\n');
    assert.equal(await text(events), 'data: 1\n\ndata: 2\n\n');
  });
}
