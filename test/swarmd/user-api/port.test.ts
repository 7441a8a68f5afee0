import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get, type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { USER_LIMITS } from '../../../common/limits/users.ts';
import { silentLogger } from '../../../common/logger.ts';
import { identityOfCertificate } from '../../../manager/ca/identity.ts';
import { createRootCa, RootCa } from '../../../manager/ca/root-ca.ts';
import type { RootCA } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../proto/gen/swarm/types.ts';
import { createKeyRequest } from '../../../swarmctl/user/key-request.ts';
import { callerOf } from '../../../swarmd/api/access/caller.ts';
import { Listener, type RequestListener } from '../../../swarmd/api/index.ts';
import { clusterOf } from '../../../swarmd/api/lookup.ts';
import { UserApi } from '../../../swarmd/user-api/user-api.ts';
import { eventually } from '../../support/eventually.ts';
import { freePort, LOOPBACK } from '../../support/loopback.ts';
import { VirtualClock } from '../../support/virtual-clock.ts';
import { apiBench } from '../api/bench.ts';
import { addCertificate, addUser, HOUR_MS } from './fixture.ts';

const echo: RequestListener = (request, response) => {
  if (request.url === '/stream') response.flushHeaders();
  else response.end(JSON.stringify({ ...callerOf(request), sent: request.headers.authorization }));
};

async function send(options: RequestOptions): Promise<IncomingMessage> {
  const [response] = await once(get({ host: LOOPBACK, agent: false, ...options }), 'response');
  return response;
}

async function world(t: TestContext) {
  const bench = await apiBench();
  const { store } = bench.control;
  const setRoot = (change: Partial<RootCA>) =>
    store.update((tx) => {
      const cluster = clusterOf(tx);
      tx.update('cluster', { ...cluster, rootCa: { ...(cluster.rootCa as RootCA), ...change } });
    });
  const root = await createRootCa(Date.now());
  await setRoot(pemOf(root));
  const [port, clock] = [await freePort(), new VirtualClock(Date.now())];
  const api = new UserApi(
    { node: bench.node, clock, logger: silentLogger, route: echo },
    { address: { host: LOOPBACK, port }, sans: ['swarm.example'] },
  );
  await api.start();
  t.after(() => api.stop());
  const ask = (options: RequestOptions = {}) => send({ port, ca: root.certificatePem, ...options });
  const status = async (options?: RequestOptions) => (await ask(options)).resume().statusCode;
  await eventually(() => status());
  return { bench, root, setRoot, port, clock, ask, status };
}

function pemOf({ certificatePem, keyPem = '' }: RootCa) {
  return { caCert: Buffer.from(certificatePem), caKey: Buffer.from(keyPem) };
}

async function nodeCertificate(root: RootCa, nodeId: string) {
  const { key, csr: csrPem } = createKeyRequest();
  const identity = { nodeId, role: NodeRole.MANAGER, clusterId: 'cluster' };
  return {
    key,
    cert: await root.issue({ csrPem, identity, validityMs: HOUR_MS, now: Date.now() }),
  };
}

test("only a user's certificate or token is admitted", async (t) => {
  const { bench, root, ask, status } = await world(t);
  const { token } = await addUser(bench, 'ann');
  const ann = { Name: 'ann', Role: 'deployer' };
  const tls = { ...(await addCertificate(bench, 'ann')), servername: 'swarm.example' };
  assert.deepEqual(await json(await ask(tls)), { ...ann, Via: 'certificate' });
  const headers = { authorization: `Bearer ${token}` };
  assert.deepEqual(await json(await ask({ headers })), { ...ann, Via: 'token' });
  assert.equal(await status(), 401);
  assert.equal(await status({ headers: { authorization: 'Basic YTpi' } }), 401);
  const { ID } = (await bench.call('GET', '/users/ann')).json;
  assert.equal(await status(await nodeCertificate(root, ID)), 401);
});

test("certificates of users and of the port are neither a node's nor root's", async (t) => {
  const { bench, root } = await world(t);
  await addUser(bench, 'ann');
  const user = await addCertificate(bench, 'ann');
  const { key, csr } = createKeyRequest();
  const cert = await bench.manager.signAccessCertificate(csr, {
    kind: 'server',
    hosts: [LOOPBACK],
  });
  for (const pem of [user.cert, cert]) {
    assert.ok(new RootCa(root.certificatePem).signed(pem), 'not signed by the root');
    assert.throws(() => identityOfCertificate(pem), /not a swarm node certificate/);
    assert.equal(new X509Certificate(pem).keyUsage.length, 1);
  }
  const ca = root.certificatePem;
  const listener = new Listener(echo, {
    kind: 'tcp',
    host: LOOPBACK,
    port: 0,
    tls: { ca, cert, key },
  });
  await listener.start();
  t.after(() => listener.stop());
  const { port } = listener;
  const other = await send({ port, ca, ...(await nodeCertificate(root, 'other')) });
  assert.equal(other.resume().statusCode, 200);
  await assert.rejects(send({ port, ca, ...user }));
});

test('anonymous connections time out; streams last until the user is removed', async (t) => {
  const { bench, port, clock, ask, status } = await world(t);
  await addUser(bench, 'ann');
  const tls = await addCertificate(bench, 'ann');
  const idle = connect(port, LOOPBACK).resume();
  await once(idle, 'connect');
  const stream = (await ask({ ...tls, path: '/stream' })).resume();
  await Promise.all([once(idle, 'close'), clock.advance(USER_LIMITS.loginTimeout.max * 1000)]);
  assert.equal(await status(tls), 200);
  assert.equal(stream.destroyed, false);
  await Promise.all([once(stream, 'error'), bench.call('DELETE', '/users/ann')]);
  assert.equal(await status(tls), 401);
});

test('the port follows a root rotation, demotion and promotion', async (t) => {
  const { bench, root, setRoot, status } = await world(t);
  await addUser(bench, 'ann');
  const tls = await addCertificate(bench, 'ann');
  const next = await createRootCa(Date.now());
  const rotated = { ...tls, ca: next.certificatePem };
  const crossSignedCaCert = Buffer.from(await root.crossSign(next.certificatePem, Date.now()));
  await setRoot({ rootRotation: { ...pemOf(next), crossSignedCaCert } });
  assert.equal(await eventually(() => status(rotated)), 200);
  assert.equal(await status(tls), 200);
  await setRoot({ ...pemOf(next), rootRotation: undefined });
  await eventually(() => assert.rejects(status(tls)));
  assert.equal(await status(rotated), 200);
  bench.node.become({ role: 'worker' }, undefined);
  await eventually(() => assert.rejects(status(rotated), { code: 'ECONNREFUSED' }));
  bench.node.become({ role: 'manager' }, bench.manager);
  assert.equal(await eventually(() => status(rotated)), 200);
});
