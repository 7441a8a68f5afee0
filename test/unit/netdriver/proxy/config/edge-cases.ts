import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, type Socket } from 'node:net';
import { it } from 'node:test';
import tls from 'node:tls';
import { CONFIG_FILE, parseAccessLog } from '../../../../../netdriver/proxy/config/index.ts';
import { supports } from '../../../../../netdriver/proxy/config/version.ts';
import type { AccessLogEntry } from '../../../../../netdriver/proxy/types.ts';
import { eventually } from '../../../../support/eventually.ts';
import { LOOPBACK } from '../../../../support/loopback.ts';
import type { OpenSite, Site } from './site.ts';
import { route } from './tables.ts';

const HEALTH = '/.well-known/swarm-health';
const BALANCER = '127.0.0.7';

/** The status line, or '' if the proxy closed the connection without one. */
async function exchange(socket: Socket, request: string | Buffer): Promise<string> {
  let response = '';
  socket.on('data', (chunk) => {
    response += chunk;
  });
  await new Promise((resolve) =>
    socket
      .on('error', () => {})
      .on('close', resolve)
      .write(request),
  );
  return response.slice(9, 12);
}

function secure({ proxy }: Site): Socket {
  const options = { servername: 'X.test', rejectUnauthorized: false };
  return tls.connect({ host: LOOPBACK, port: proxy.httpsPort, ...options });
}

function entriesOf({ proxy }: Site): AccessLogEntry[] {
  return proxy.log.flatMap((line) => parseAccessLog(line, () => undefined) ?? []);
}

/** The host and the reason in the log entry of `request`. */
async function logged(site: Site, request: () => Promise<unknown>): Promise<string> {
  const { length } = entriesOf(site);
  await request();
  await eventually(() => assert.ok(entriesOf(site).length > length, site.proxy.log.join('\n')));
  const entry = entriesOf(site)[length];
  assert.equal(entry?.Client, '127.0.0.1');
  return `${entry.Host} ${entry.Reason}`;
}

export function edgeCases(open: OpenSite): void {
  it('logs why a rule refused a request', async (t) => {
    const site = await open(t);
    await site.serve([
      route('x.test/api:80'),
      route('x.test/office:80,allow=192.0.2.1'),
      route('x.test/admin:80,basic-auth=users'),
      route('x.test/upload:80,max-body=10'),
      route('x.test/none:80', 'none'),
    ]);
    const chunked = { method: 'POST', headers: { 'transfer-encoding': 'chunked' } };
    const cases: [string, Parameters<Site['http']>[1], object?, string?][] = [
      ['undefined', '/api'],
      ['no-route', '/'],
      ['allow', '/office'],
      ['basic-auth', '/admin'],
      ['max-body', '/upload', { method: 'POST' }, 'a'.repeat(11)],
      ['max-body', '/upload', chunked, 'a'.repeat(11)],
      ['unavailable', '/none'],
      ['ambiguous-path', '/api/..%2Fa'],
      ['ambiguous-path', '/api;v=1'],
      ['headers-too-large', '/api', { headers: { cookie: 'a'.repeat(40_000) } }],
      ['url-too-long', `/api?${'a'.repeat(40_000)}`],
    ];
    for (const [reason, ...request] of cases)
      assert.equal(await logged(site, () => site.http('x.test', ...request)), `x.test ${reason}`);
  });

  it('logs the requests and handshakes that HAProxy cannot parse', async (t) => {
    const site = await open(t);
    await site.serve([route('x.test:80')]);
    const malformed = 'GET / HTTP/1.1\r\nHost: x.test\r\nA B: c\r\n\r\n';
    const huge = `GET / HTTP/1.1\r\nHost: x.test\r\nA: ${'a'.repeat(60_000)}\r\n\r\n`;
    const plain = (port: number) => () => exchange(connect(port, LOOPBACK), malformed);
    assert.equal(await logged(site, plain(site.proxy.httpPort)), ' malformed-or-too-large');
    for (const request of [
      () => exchange(secure(site), malformed),
      () => exchange(secure(site), huge),
      () => once(site.stream('x.test', 'x y', 'GET').end(), 'close').catch(() => {}),
      () =>
        once(site.stream('x.test', `/${'a'.repeat(60_000)}`, 'GET').end(), 'close').catch(() => {}),
    ])
      assert.match(await logged(site, request), /^x.test (malformed-or|headers)-too-large$/);
    if (supports(site.proxy.environment.version, 'errorLogFormat'))
      assert.equal(await logged(site, plain(site.proxy.httpsPort)), ' tls-handshake');
  });

  it('logs a header timeout and a missing PROXY header', async (t) => {
    const site = await open(t);
    const listeners = { trustedProxies: [`${BALANCER}/32`], proxyProtocol: true };
    const config = site.render([route('x.test:80')], { listeners });
    const shortened = config.files.get(CONFIG_FILE)?.replace('http-request 30s', 'http-request 1s');
    await site.proxy.load({
      ...config,
      files: new Map(config.files).set(CONFIG_FILE, shortened ?? ''),
    });
    const unfinished = () => exchange(secure(site), 'GET / HTTP/1.1\r\nHo');
    assert.equal(await logged(site, unfinished), 'x.test request-timeout');
    if (!supports(site.proxy.environment.version, 'errorLogFormat')) return;
    await assert.rejects(site.http('x.test', '/', { localAddress: BALANCER }));
    await eventually(() => assert.equal(entriesOf(site).at(-1)?.Reason, 'proxy-protocol'));
  });

  it('applies the header size and the keep-alive timeout', async (t) => {
    const site = await open(t);
    await site.serve([route('x.test,redirect=y.test')], {
      listeners: { maxHeaderBytes: 128 * 1024, keepAliveSeconds: 1 },
    });
    const withCookie = (bytes: number) =>
      exchange(
        secure(site),
        `GET / HTTP/1.1\r\nHost: x.test\r\nCookie: ${'a'.repeat(bytes)}\r\n\r\n`,
      );
    // Each resolves only when the proxy closes the idle connection.
    const statuses = await Promise.all([withCookie(130_000), withCookie(132_000)]);
    assert.deepEqual(statuses, ['308', '431']);
  });

  it('answers the health path for any host, on both ports, and does not log it', async (t) => {
    const site = await open(t);
    await site.serve([route('x.test:80,allow=192.0.2.1,tls=internal')], {
      listeners: { trustedProxies: [`${BALANCER}/32`], proxyProtocol: true },
    });
    for (const host of ['x.test', '10.0.0.1:80', '[2001:db8::1]'])
      assert.equal((await site.http(host, `${HEALTH}?a`)).body, 'ok\n');
    assert.equal((await site.h2('y.test', HEALTH)).body, 'ok\n');
    const local = Buffer.from('0d0a0d0a000d0a515549540a20000000', 'hex');
    for (const header of [local, Buffer.from('PROXY TCP4 192.0.2.9 192.0.2.8 1 80\r\n')]) {
      const socket = connect({ host: LOOPBACK, port: site.proxy.httpPort, localAddress: BALANCER });
      const request = Buffer.from(`OPTIONS ${HEALTH} HTTP/1.0\r\n\r\n`);
      assert.equal(await exchange(socket, Buffer.concat([header, request])), '200');
    }
    assert.equal(await logged(site, () => site.http('x.test', `${HEALTH}/a`)), 'x.test allow');
    assert.equal(entriesOf(site).length, 1);
  });

  it('serves a CDN that terminates TLS without a redirect loop, and passes ACME challenges', async (t) => {
    const site = await open(t);
    await site.serve([route('x.test:80,tls=acme')], {
      listeners: { trustedProxies: [`${BALANCER}/32`] },
      hosts: { 'x.test': { answersChallenges: true } },
    });
    const headers = { 'x-forwarded-proto': 'https', 'x-forwarded-for': '192.0.2.9' };
    const flexible = await site.http('x.test', '/', { localAddress: BALANCER, headers });
    assert.equal(flexible.seen?.headers['x-real-ip'], '192.0.2.9');
    assert.equal(await site.outcome('x.test', '/', { headers }), 308);
    const challenge = '/.well-known/acme-challenge/a';
    assert.equal(
      (await site.http('x.test', challenge, { localAddress: BALANCER, headers })).body,
      'a.thumb-print',
    );
    assert.equal((await site.h2('x.test', challenge)).body, 'a.thumb-print');
  });
}
