import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { type AddressInfo, connect, createServer as createTcpServer, type Socket } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, it, type TestContext } from 'node:test';
import { Backoff } from '../../../../worker/runtime/image/registry/backoff.ts';
import {
  Repository,
  type RepositoryInit,
} from '../../../../worker/runtime/image/registry/registry.ts';
import { parseReference } from '../../../../worker/runtime/image/store/reference.ts';
import { onEnd } from '../../../support/cleanup.ts';
import { eventually } from '../../../support/eventually.ts';
import { freeAddr } from '../../../support/loopback.ts';
import { selfSigned } from '../../../support/tls-files.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { basic, MockRegistry, refuse } from './mock-registry.ts';

// Reaches a listener on 127.0.0.1, but is not exempt from verification and the proxy, as loopback is.
const ADDRESS = '0.0.0.0';
const NO_PROXY = { httpProxy: '', httpsProxy: '', noProxy: '' };

async function temporaryDir(t: TestContext): Promise<string> {
  const dir = await mkdtemp(join(tmpdir(), 'swarm-access-'));
  onEnd(t, () => rm(dir, { recursive: true }));
  return dir;
}

const open = (host: string, init: Partial<RepositoryInit>) =>
  new Repository(parseReference(`${host}/app`), { insecureRegistries: [], ...init });

const digestAt = async (host: string, init: Partial<RepositoryInit>) =>
  (await open(host, init).manifest('latest')).descriptor.digest;

/** A registry with TLS, and an environment whose CA store has its certificate. */
async function tlsRegistry(t: TestContext) {
  const [pem, dir] = [await selfSigned(ADDRESS), await temporaryDir(t)];
  const registry = await MockRegistry.open(t, { tls: pem });
  await registry.image();
  const file = join(dir, 'company.pem');
  await writeFile(file, pem.cert.replaceAll('\n', '\r\n'));
  const env = { SSL_CERT_FILE: file, SSL_CERT_DIR: '/nonexistent' };
  return { registry, pem, dir, env, host: `${ADDRESS}:${registry.port}` };
}

it('the system’s CA store is trusted, and a change needs no restart', async (t) => {
  const { registry, pem, dir, env, host } = await tlsRegistry(t);
  assert.equal(await digestAt(host, { env }), registry.latest);
  const later = await temporaryDir(t);
  const byDir = { env: { SSL_CERT_FILE: '/nonexistent', SSL_CERT_DIR: `${dir}/none:${later}` } };
  await assert.rejects(digestAt(host, byDir), /certificate signed by unknown authority/);
  await writeFile(join(later, 'abcd1234.0'), pem.cert);
  assert.equal(await digestAt(host, byDir), registry.latest);
});

describe('a proxy', () => {
  /** Sends everything to `port` on loopback, for the user `me` with the password `p@ss`. */
  async function startProxy(t: TestContext, port: number, tls?: object) {
    const asked: string[] = [];
    const admits = ({ headers, method, url }: IncomingMessage) => {
      asked.push(`${method} ${url}`);
      return headers['proxy-authorization'] === basic('me:p@ss');
    };
    const forward = (incoming: IncomingMessage, response: ServerResponse) => {
      if (!admits(incoming)) return void response.writeHead(407).end();
      const path = new URL(incoming.url ?? '').pathname;
      request({ host: '127.0.0.1', port, path }, (answer) => answer.pipe(response)).end();
    };
    const server = tls ? createTlsServer(tls, forward) : createServer(forward);
    server.on('connect', (incoming: IncomingMessage, socket: Socket) => {
      if (!admits(incoming)) return void socket.end('HTTP/1.1 407 Login\r\n\r\n');
      socket.write('HTTP/1.1 200 OK\r\n\r\n');
      tunnel(t, socket, port);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onEnd(t, () => {
      server.closeAllConnections();
      server.close();
    });
    return { asked, port: (server.address() as AddressInfo).port };
  }

  function tunnel(t: TestContext, socket: Socket, port: number): void {
    const upstream = connect(port, '127.0.0.1');
    for (const end of [socket, upstream]) {
      end.on('error', () => {});
      onEnd(t, () => void end.destroy());
    }
    socket.pipe(upstream).pipe(socket);
  }

  it('tunnels HTTPS, with the credentials in its URL, except for no-proxy hosts', async (t) => {
    const { registry, env, host } = await tlsRegistry(t);
    const { asked, port } = await startProxy(t, registry.port);
    const through = (httpsProxy: string, noProxy = '') =>
      digestAt(host, { env, proxy: { ...NO_PROXY, httpsProxy, noProxy } });
    assert.equal(await through(`me:p%40ss@127.0.0.1:${port}`), registry.latest);
    assert.deepEqual(asked, [`CONNECT ${host}`]);
    await assert.rejects(through(`http://me:wrong@127.0.0.1:${port}`), {
      message: `Get "https://${host}/v2/" through the proxy 127.0.0.1:${port}: the proxy requires authentication (407); put a valid user:password@ in its URL`,
    });
    await through(`127.0.0.1:${port}`, `example.com,${host}`);
    assert.equal(asked.length, 2);
  });

  it('forwards plain HTTP to an insecure registry', async (t) => {
    const registry = await MockRegistry.open(t);
    await registry.image();
    const host = `${ADDRESS}:${registry.port}`;
    const { asked, port } = await startProxy(t, registry.port);
    const proxy = { ...NO_PROXY, httpProxy: `http://me:p%40ss@127.0.0.1:${port}` };
    assert.equal(await digestAt(host, { proxy, insecureRegistries: [host] }), registry.latest);
    assert.deepEqual(asked, [`GET http://${host}/v2/app/manifests/latest`]);
  });

  it('may itself use TLS', async (t) => {
    const { registry, env, host, pem } = await tlsRegistry(t);
    const { asked, port } = await startProxy(t, registry.port, pem);
    const proxy = { ...NO_PROXY, httpsProxy: `https://me:p%40ss@${ADDRESS}:${port}` };
    assert.equal(await digestAt(host, { env, proxy }), registry.latest);
    assert.deepEqual(asked, [`CONNECT ${host}`]);
  });

  it('may use SOCKS5', async (t) => {
    const { registry, env, host } = await tlsRegistry(t);
    let tunnels = 0;
    const server = createTcpServer(async (socket) => {
      for (const reply of [
        [5, 0],
        [5, 0, 0, 1, 0, 0, 0, 0, 0, 0],
      ]) {
        await once(socket, 'data');
        socket.write(Buffer.from(reply));
      }
      tunnels++;
      tunnel(t, socket, registry.port);
    });
    await once(server.listen(0, '127.0.0.1'), 'listening');
    onEnd(t, () => void server.close());
    const httpsProxy = `socks5h://127.0.0.1:${(server.address() as AddressInfo).port}`;
    assert.equal(
      await digestAt(host, { env, proxy: { ...NO_PROXY, httpsProxy } }),
      registry.latest,
    );
    assert.equal(tunnels, 1);
  });
});

describe('mirrors', () => {
  const mirrorsOf = ({ host }: MockRegistry, ...urls: string[]) =>
    urls.map((url) => ({ registry: host, url: new URL(url) }));

  it('are asked in order, and never get the registry’s login', async (t) => {
    const [registry, mirror] = [await MockRegistry.open(t), await MockRegistry.open(t)];
    await mirror.image();
    const mirrors = mirrorsOf(
      registry,
      `http://${await freeAddr()}`,
      `http://${mirror.host}/cache/`,
    );
    const init = { mirrors, auth: { username: 'me', password: 'secret' } };
    assert.equal(await digestAt(registry.host, init), mirror.latest);
    assert.deepEqual(
      [mirror.requests, registry.requests],
      [['GET /cache/v2/app/manifests/latest'], []],
    );
    await registry.image();
    mirror.quirk = (_, r) => r.writeHead(401, { 'www-authenticate': 'Basic' }).end();
    assert.equal(await digestAt(registry.host, init), registry.latest);
    assert.deepEqual([...mirror.authorizations], [undefined]);
  });

  it('that fail are named beside the registry’s error', async (t) => {
    const [registry, mirror] = [await MockRegistry.open(t), await MockRegistry.open(t)];
    mirror.quirk = (_, r) => r.writeHead(500).end('disk full');
    const mirrors = mirrorsOf(registry, `http://${mirror.host}`);
    await assert.rejects(
      digestAt(registry.host, { mirrors }),
      /manifest unknown \(mirror .* 500 .* disk full\)$/,
    );
  });
});

it('a node’s credential helper replaces a login that is missing or has expired', async (t) => {
  const [registry, dir] = [await MockRegistry.open(t), await temporaryDir(t)];
  await registry.image();
  registry.quirk = ({ headers: { authorization } }, response) => {
    if (!authorization) return response.writeHead(401, { 'www-authenticate': 'Basic' }).end();
    return (
      authorization !== basic(`AWS:for ${registry.host}`) &&
      refuse(response, 403, 'DENIED', 'expired')
    );
  };
  const install = (name: string, script: string) =>
    writeFile(join(dir, `docker-credential-${name}`), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  await install('good', 'read -r s; echo "{\\"Username\\":\\"AWS\\",\\"Secret\\":\\"for $s\\"}"');
  await install('bad', 'echo no instance role; exit 1');
  const helper = (name: string) => ({
    env: { PATH: dir },
    credentialHelpers: new Map([[registry.host, name]]),
  });
  const auth = { username: 'AWS', password: 'old' };
  assert.equal(await digestAt(registry.host, { ...helper('good'), auth }), registry.latest);
  const repository = open(registry.host, helper('good'));
  await repository.manifest('latest');
  assert.ok(repository.isPrivate, 'its manifest is not shared with other nodes');
  await assert.rejects(
    digestAt(registry.host, { ...helper('bad'), auth }),
    /denied: expired; docker-credential-bad get failed: no instance role\)$/,
  );
});

it('Retry-After pauses all requests of an account to that registry', async (t) => {
  const [registry, clock] = [await MockRegistry.open(t), new VirtualClock()];
  await registry.image();
  const init = { backoff: new Backoff({ clock }) };
  const limitOnce = (headers: Record<string, string>) => {
    registry.quirk = (_, response) => {
      registry.quirk = () => false;
      return response.writeHead(429, headers).end();
    };
  };
  limitOnce({ 'retry-after': '20' });
  const waiting = digestAt(registry.host, init);
  await eventually(() => assert.equal(clock.pending, 1));
  await clock.advance(19_999);
  assert.equal(clock.pending, 1);
  await clock.advance(1);
  await waiting;
  limitOnce({
    date: 'Mon, 01 Jan 2024 10:00:00 GMT',
    'retry-after': 'Mon, 01 Jan 2024 11:00:00 GMT',
  });
  await assert.rejects(digestAt(registry.host, init), { code: 'SWM_RESOURCE_EXHAUSTED' });
  await clock.advance(3_500_000);
  await assert.rejects(digestAt(registry.host, init), { code: 'SWM_RESOURCE_EXHAUSTED' });
  await digestAt(registry.host, { ...init, auth: { username: 'me' } });
  await clock.advance(100_000);
  await digestAt(registry.host, init);
  assert.equal(registry.count(/manifests/), 5);
});

it('a refresh token does not follow a redirect to another server', async (t) => {
  const [registry, other] = [await MockRegistry.open(t), await MockRegistry.open(t)];
  registry.quirk = ({ url }, response) =>
    url === '/token'
      ? response.writeHead(307, { location: `http://${other.host}/token` }).end()
      : response
          .writeHead(401, {
            'www-authenticate': `Bearer realm="http://${registry.host}/token",service="s"`,
          })
          .end();
  await assert.rejects(
    digestAt(registry.host, { auth: { identitytoken: 'canary' } }),
    /redirected a login/,
  );
  assert.deepEqual(other.requests, []);
});
