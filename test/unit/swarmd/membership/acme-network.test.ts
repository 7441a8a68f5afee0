import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer as createHttpsServer } from 'node:https';
import { type AddressInfo, createServer, type Server } from 'node:net';
import { type TestContext, test } from 'node:test';
import { proxySettings } from '../../../../common/net/proxy.ts';
import { HttpAcmeNetwork } from '../../../../swarmd/membership/acme-network.ts';
import { LOOPBACK } from '../../../support/loopback.ts';
import { selfSigned } from '../../../support/tls-files.ts';

const direct = new HttpAcmeNetwork(() => proxySettings({}, {}));

async function listen(t: TestContext, server: Server): Promise<number> {
  await once(server.listen(0, LOOPBACK), 'listening');
  t.after(() => server.close());
  return (server.address() as AddressInfo).port;
}

test('an ACME server is verified against the private CA, and its response is bounded', async (t) => {
  const { ca, cert, key } = await selfSigned(LOOPBACK);
  const port = await listen(
    t,
    createHttpsServer({ cert, key }, ({ url }, response) =>
      response.end('x'.repeat(Number(url?.slice(1)))),
    ),
  );
  const get = (bytes: number, caPem: string) =>
    direct.send({ method: 'GET', url: `https://${LOOPBACK}:${port}/${bytes}`, caPem }, t.signal);
  await assert.rejects(get(2, ''), /--acme-ca FILE/);
  assert.equal((await get(2, ca)).body, 'xx');
  await assert.rejects(get(100_000, ca), /exceeds 65536 bytes/);
});

test("ACME requests use the daemon's proxy", async (t) => {
  const targets: unknown[] = [];
  const proxy = createHttpServer().on('connect', ({ url }, socket) => {
    targets.push(url);
    socket.end('HTTP/1.1 403 Forbidden\r\n\r\n');
  });
  const httpsProxy = `${LOOPBACK}:${await listen(t, proxy)}`;
  const network = new HttpAcmeNetwork(() => proxySettings({ httpsProxy }, {}));
  await assert.rejects(
    network.send({ method: 'GET', url: 'https://ca.invalid/', caPem: '' }, t.signal),
    /403.*through the proxy/,
  );
  assert.deepEqual(targets, ['ca.invalid:443']);
});

test('a challenge probe names the host, after an optional PROXY header', async (t) => {
  const echo = createServer((socket) => {
    let head = '';
    socket.on('data', (data) => {
      head += data;
      if (head.endsWith('\r\n\r\n')) socket.end(`HTTP/1.0 200 OK\r\n\r\n${head}`);
    });
  });
  const target = { address: LOOPBACK, port: await listen(t, echo), host: 'shop.test', path: '/t' };
  const plain = await direct.probe({ ...target, sendsProxyHeader: false }, t.signal);
  assert.match(plain, /^GET \/t HTTP\/1.1\r\nhost: shop.test\r\n/);
  assert.equal(
    await direct.probe({ ...target, sendsProxyHeader: true }, t.signal),
    `PROXY UNKNOWN\r\n${plain}`,
  );
});
