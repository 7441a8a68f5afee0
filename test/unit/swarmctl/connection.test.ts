import 'reflect-metadata';
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { chmod, mkdir, rm, writeFile } from 'node:fs/promises';
import http from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { Readable } from 'node:stream';
import { test } from 'node:test';
import { ApiClient } from '../../../swarmctl/client/client.ts';
import { onEnd, tempDir } from '../../support/cleanup.ts';
import { tlsFiles } from '../../support/tls-files.ts';
import { FakeEngine } from './fake-engine.ts';
import { run } from './run.ts';

const FILES = ['--tlscacert', 'ca.pem', '--tlscert', 'cert.pem', '--tlskey', 'key.pem'];

test('a node elsewhere: only with certificates, or with a word that it is unencrypted', async () => {
  const said = async (...args: string[]) => (await run(undefined, [...args, 'ps'])).stderr;
  const complete = `swarmctl -H tcp://10.0.0.1:2376 ${FILES.join(' ')}`;
  const remote = await said('-H', 'tcp://10.0.0.1:2376');
  assert.ok(remote.includes(complete), remote);
  const partial = await said('-H', 'tcp://10.0.0.1:2376', '--tlscert', 'cert.pem');
  assert.match(partial, /^--tlscacert and --tlskey are missing/);
  assert.ok(partial.includes(complete), partial);
  assert.match(await said('-H', 'fd://'), /invalid host fd:\/\/: use unix:/);
  assert.match(await said('-H', 'http://[::1]:1'), /connection refused/);
});

test('over TLS, both sides show who they are', async (t) => {
  const dir = await tempDir(t);
  const { ca, cert, key } = await tlsFiles(dir);
  const options = { ca, cert, key, requestCert: true, rejectUnauthorized: true };
  const server = createServer(options, (_request, response) => {
    response.setHeader('content-type', 'application/json').end('[]');
  });
  await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
  onEnd(t, () => new Promise<void>((resolve) => server.close(() => resolve())));
  const { port } = server.address() as { port: number };
  const host = `tcp://127.0.0.1:${port}`;
  const env = { SWARM_HOST: host, SWARM_CERT_PATH: dir };
  assert.equal((await run(undefined, ['ps', '-q'], { env })).code, 0);
  const docker = { DOCKER_HOST: host, DOCKER_TLS_VERIFY: '1', DOCKER_CERT_PATH: dir };
  assert.equal((await run(undefined, ['ps', '-q'], { env: docker })).code, 0);
  const flags = ['ca', 'cert', 'key'].map((name) => `--tls${name}=${join(dir, `${name}.pem`)}`);
  flags[0] = flags[0]?.replace('--tlsca=', '--tlscacert=') as string;
  assert.equal((await run(undefined, ['-H', host, ...flags, 'ps', '-q'])).code, 0);
  // Of another authority: not spoken to.
  const other = await tempDir(t);
  const stranger = await tlsFiles(other);
  await writeFile(join(dir, 'ca.pem'), stranger.ca);
  const refused = await run(undefined, ['ps'], { env });
  assert.match(refused.stderr, /self-signed certificate|unable to verify/);
  await chmod(join(dir, 'key.pem'), 0o644);
  const open = await run(undefined, ['ps'], { env });
  assert.match(open.stderr, /the key is world-readable/);
});

test('what the docker command is told counts here too', async (t) => {
  const dir = await tempDir(t);
  const said = async (env: NodeJS.ProcessEnv) =>
    (await run(undefined, ['ps'], { env: { DOCKER_CONFIG: dir, ...env } })).stderr;
  const DOCKER_HOST = 'tcp://127.0.0.1:1';
  assert.match(await said({ DOCKER_HOST }), /tcp:\/\/127\.0\.0\.1:1: connection refused/);
  const verified = { DOCKER_HOST, DOCKER_TLS_VERIFY: '1' };
  assert.match(await said(verified), new RegExp(`${dir}/ca\\.pem: there is no such file`));
  const elsewhere = { ...verified, DOCKER_CERT_PATH: '/certs' };
  assert.match(await said(elsewhere), /\/certs\/ca\.pem: there is no such file/);
  const ours = { ...verified, SWARM_HOST: 'unix:///own.sock' };
  assert.match(await said(ours), /unix:\/\/\/own\.sock: no such socket/);

  const id = createHash('sha256').update('far').digest('hex');
  const context = async (docker: object) => {
    await mkdir(join(dir, 'contexts/meta', id), { recursive: true });
    const meta = { Name: 'far', Endpoints: { docker } };
    await writeFile(join(dir, 'contexts/meta', id, 'meta.json'), JSON.stringify(meta));
  };
  assert.match(await said({ DOCKER_CONTEXT: 'far' }), /context "far" does not exist/);
  await writeFile(join(dir, 'config.json'), '{"currentContext":"far"}');
  await context({ Host: 'tcp://127.0.0.1:2' });
  assert.match(await said({}), /tcp:\/\/127\.0\.0\.1:2: connection refused/);
  assert.match(await said({ DOCKER_HOST }), /127\.0\.0\.1:1/);
  const certificates = join(dir, 'contexts/tls', id, 'docker');
  await mkdir(certificates, { recursive: true });
  await tlsFiles(certificates);
  await rm(join(certificates, 'key.pem'));
  assert.match(await said({}), new RegExp(`${certificates}/key\\.pem: there is no such file`));
  await context({ Host: 'tcp://127.0.0.1:2', SkipTLSVerify: true });
  assert.match(await said({}), /disables TLS verification \(SkipTLSVerify\)/);
});

test('the code that a refusal of a manager begins with is left out', async (t) => {
  const engine = await FakeEngine.start();
  onEnd(t, () => engine.stop());
  const message = 'rpc error: code = NotFound desc = service web not found';
  engine.serve({ 'DELETE /services/web': { status: 404, json: { message } } });
  const { stderr } = await run(engine, ['service', 'rm', 'web']);
  assert.equal(stderr, 'Error response from daemon: service web not found\n');
});

test('an upload that is refused half-way says why', async (t) => {
  const server = http.createServer(async (request, response) => {
    // The rest is never read: were the connection closed with it, the client might not see the answer.
    await once(request, 'readable');
    const stays = response.shouldKeepAlive;
    response.writeHead(400).end(JSON.stringify({ message: stays ? 'not like this' : 'closed' }));
  });
  const socket = join(await tempDir(t), 'socket');
  server.listen(socket);
  await once(server, 'listening');
  onEnd(t, async () => server.closeAllConnections());
  onEnd(t, async () => void server.close());
  const client = new ApiClient(`unix://${socket}`);
  const body = Readable.from(Array.from({ length: 200 }, () => Buffer.alloc(1 << 20)));
  await assert.rejects(client.upload('PUT', '/x', body), { status: 400, message: 'not like this' });
});
