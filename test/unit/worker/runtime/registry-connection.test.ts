import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises';
import { createServer as createPlainServer, type Server } from 'node:http';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, afterEach, before, beforeEach, describe, it } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { systemClock } from '../../../../common/async/clock.ts';
import { RegistryConnection } from '../../../../worker/runtime/image/registry/connection.ts';
import { registryLogin } from '../../../../worker/runtime/image/registry/login.ts';
import { selfSigned } from '../../../support/tls-files.ts';

// Leads to this machine, but is no address of the loopback network, which is trusted anyway.
const ADDRESS = '0.0.0.0';

describe('the connection to a registry', () => {
  let pem: { cert: string; key: string };
  let encrypted: Server;
  let plain: Server;
  let certificatesDir: string;
  /** Whether the last client had a certificate that the registry knows. */
  let knowsClient = false;

  before(async () => {
    pem = await selfSigned(ADDRESS);
    const tls = { ...pem, ca: pem.cert, requestCert: true, rejectUnauthorized: false };
    encrypted = createServer(tls, ({ socket }, response) => {
      knowsClient = (socket as TLSSocket).authorized;
      response.end('by TLS');
    });
    plain = createPlainServer((_, response) => void response.end('without TLS'));
    for (const server of [encrypted, plain]) {
      server.listen(0, '127.0.0.1');
      await once(server, 'listening');
    }
  });
  after(() => {
    for (const server of [encrypted, plain]) {
      server.closeAllConnections();
      server.close();
    }
  });
  beforeEach(async () => {
    certificatesDir = await mkdtemp(join(tmpdir(), 'swarm-certs-'));
  });
  afterEach(() => rm(certificatesDir, { recursive: true }));

  const hostOf = (server: Server) => `${ADDRESS}:${(server.address() as AddressInfo).port}`;
  const ask = async (host: string, insecureRegistries: string[] = []) => {
    const connection = new RegistryConnection(host, { certificatesDir, insecureRegistries });
    return (await connection.fetch('/v2/')).text();
  };
  const install = async (host: string, files: Record<string, string>) => {
    await mkdir(join(certificatesDir, host), { recursive: true });
    for (const [name, text] of Object.entries(files)) {
      await writeFile(join(certificatesDir, host, name), text);
    }
  };

  it('needs an authority that is known', async () => {
    const host = hostOf(encrypted);
    const refused = {
      code: 'SWM_UNAVAILABLE',
      message: `Get "https://${host}/v2/": x509: certificate signed by unknown authority; put the CA certificate in ${certificatesDir}/${host}/ca.crt on this node`,
    };
    await assert.rejects(ask(host), refused);
    const hosts = { certificatesDir, insecureRegistries: [] };
    const login = () => registryLogin({ clock: systemClock }, { serveraddress: host }, hosts);
    await assert.rejects(login(), refused);
    await install(host, { 'any-name.crt': pem.cert });
    assert.equal(await ask(host), 'by TLS');
    await login();
    assert.equal(knowsClient, false);
  });

  it('shows the certificate of this machine', async () => {
    const host = hostOf(encrypted);
    await install(host, { 'ca.crt': pem.cert, 'me.cert': pem.cert, 'me.key': pem.key });
    await ask(host);
    assert.equal(knowsClient, true);
  });

  it('says which files are wrong', async () => {
    const cases: [Record<string, string>, RegExp][] = [
      [{ 'ca.cert': pem.cert }, /is missing ca\.key/],
      [{ 'me.key': pem.key }, /is missing me\.cert/],
      [{ 'a.cert': '', 'a.key': '', 'b.cert': '', 'b.key': '' }, /several client .*: a, b/],
      [{ 'a.cert': 'no PEM', 'a.key': pem.key }, /registry certificates: .*: .*PEM/],
    ];
    for (const [index, [files, message]] of cases.entries()) {
      await install(`host${index}:1`, files);
      await assert.rejects(ask(`host${index}:1`), { code: 'SWM_FAILED_PRECONDITION', message });
    }
  });

  it('is less than verified TLS to an insecure registry alone', async () => {
    assert.equal(await ask(hostOf(encrypted), [hostOf(encrypted)]), 'by TLS');
    assert.equal(await ask(hostOf(plain), [hostOf(plain)]), 'without TLS');
    const host = hostOf(plain);
    await assert.rejects(ask(host), {
      message: `Get "https://${host}/v2/": http: server gave HTTP response to HTTPS client; start swarmd with --insecure-registry ${host} to allow that`,
    });
  });
});
