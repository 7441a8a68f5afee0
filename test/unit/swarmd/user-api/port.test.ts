import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { get, type RequestOptions } from 'node:https';
import { connect } from 'node:net';
import { json } from 'node:stream/consumers';
import { type TestContext, test } from 'node:test';
import { MANAGER_OF_HEADER } from '../../../../common/api/cluster/manager-precondition.ts';
import { USER_LIMITS } from '../../../../common/limits/users.ts';
import { silentLogger } from '../../../../common/log/logger.ts';
import { identityOfCertificate } from '../../../../manager/access/ca/pki/identity.ts';
import { createRootCa, RootCa } from '../../../../manager/access/ca/pki/root-ca.ts';
import type { RootCA } from '../../../../proto/gen/swarm/objects.ts';
import { NodeRole } from '../../../../proto/gen/swarm/types.ts';
import { createKeyRequest } from '../../../../swarmctl/cluster/user/key-request.ts';
import { callerOf } from '../../../../swarmd/api/access/caller.ts';
import { Listener, type RequestListener } from '../../../../swarmd/api/index.ts';
import { clusterOf } from '../../../../swarmd/api/lookup.ts';
import { UserApi } from '../../../../swarmd/user-api/user-api.ts';
import { UserPort } from '../../../../swarmd/user-api/user-port.ts';
import { eventually } from '../../../support/eventually.ts';
import { freePort, LOOPBACK } from '../../../support/loopback.ts';
import { VirtualClock } from '../../../support/virtual-clock.ts';
import { apiBench, setLevel } from '../api/bench.ts';
import { addCertificate, addUser, HOUR_MS, updateUser } from './fixture.ts';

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
  await setLevel(bench, 4);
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

test("the cluster's setting opens, moves and closes the port; users alone open nothing", async (t) => {
  const { bench, root, clock } = await world(t);
  await addUser(bench, 'ann');
  const tls = { ...(await addCertificate(bench, 'ann')), ca: root.certificatePem };
  const components = { node: bench.node, clock, logger: silentLogger, route: echo };
  const [first, second, own] = [await freePort(), await freePort(), await freePort()];
  for (const address of [undefined, { host: LOOPBACK, port: own }]) {
    const port = new UserPort(components, { address, sans: [] });
    await port.start();
    t.after(() => port.stop());
  }
  const set = async (body: object) => {
    const { status, text } = await bench.call('POST', '/user-api', body);
    assert.equal(status, 200, text);
  };
  const serves = (port: number, servername = 'localhost') =>
    eventually(async () =>
      assert.equal((await send({ ...tls, port, servername })).resume().statusCode, 200),
    );
  const isClosed = (port: number) =>
    eventually(() => assert.rejects(send({ ...tls, port }), { code: 'ECONNREFUSED' }));

  await set({ Port: first });
  await isClosed(first);
  await set({ Enabled: true });
  await serves(first);
  const stream = (
    await send({ ...tls, port: first, servername: 'localhost', path: '/stream' })
  ).resume();
  await set({ Names: ['lb.example'] });
  await serves(first, 'lb.example');
  assert.equal(stream.destroyed, false);
  await Promise.all([once(stream, 'error'), set({ Port: second })]);
  await serves(second, 'lb.example');
  await isClosed(first);
  await set({ Enabled: false });
  await isClosed(second);
  await serves(own);
});

test('the setting refuses bad values, and shares no port with a service or routes', async () => {
  const bench = await apiBench();
  const publish = (Name: string, PublishedPort: number) =>
    bench.call('POST', '/services/create', {
      Name,
      TaskTemplate: { ContainerSpec: { Image: 'web' } },
      EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort }] },
    });
  await setLevel(bench, 3);
  assert.match((await bench.call('POST', '/user-api', { Enabled: true })).text, /feature level 4/);
  await setLevel(bench, 4);
  assert.equal((await publish('web', 8080)).status, 201);
  const refusals: [object, RegExp][] = [
    [{ Port: 0 }, /invalid port 0/],
    [{ Port: 2 ** 32 + 80 }, /invalid port/],
    [{ Names: ['a b'] }, /neither a DNS name nor an IP address/],
    [{ Names: Array.from({ length: 65 }, (_, index) => `n${index}`) }, /64/],
    [{ NodeHosts: { nobody: 'vm1.example' } }, /node nobody not found/],
    [{ Enable: true }, /unknown field/],
    [{ Enabled: true, Port: 443 }, /a port of routes/],
    [{ Enabled: true, Port: 8080 }, /published by service web/],
  ];
  for (const [body, message] of refusals) {
    assert.match((await bench.call('POST', '/user-api', body)).text, message);
  }
  assert.equal((await bench.call('GET', '/user-api')).json.Cluster.Enabled, false);
  await bench.call('POST', '/user-api', { Enabled: true, Port: 8378 });
  assert.match((await publish('late', 8378)).text, /user API listener of the managers/);
});

test('a stream ends when its grant is removed or limited to fewer stacks', async (t) => {
  const { bench, ask } = await world(t);
  await addUser(bench, 'ann', { Role: 'viewer', Grants: ['logs'] });
  const tls = await addCertificate(bench, 'ann');
  assert.deepEqual(((await json(await ask(tls))) as { Grants: unknown }).Grants, ['logs']);
  for (const change of [{ Stacks: ['shop'] }, { Grants: [], Stacks: [] }]) {
    const stream = (await ask({ ...tls, path: '/stream' })).resume();
    await Promise.all([once(stream, 'error'), updateUser(bench, 'ann', change)]);
  }
  assert.match((await updateUser(bench, 'ann', { Grants: ['exec'] })).text, /invalid grant/);
});

test('a request for a manager of a cluster runs nowhere else', async (t) => {
  const { bench, status } = await world(t);
  const { ID } = (await bench.call('GET', '/swarm')).json;
  const create = (Name: string, id: string) =>
    bench.call('POST', '/users/create', { Name, Role: 'viewer' }, { [MANAGER_OF_HEADER]: id });
  assert.equal((await create('ann', 'other')).status, 421);
  assert.equal((await create('ann', ID)).status, 201);
  const tls = await addCertificate(bench, 'ann');
  assert.equal(await status({ ...tls, headers: { [MANAGER_OF_HEADER]: 'other' } }), 421);
  assert.equal(await status({ ...tls, headers: { [MANAGER_OF_HEADER]: ID } }), 200);
  bench.node.become({ role: 'worker' }, undefined);
  const { status: code, json: body } = await bench.call('GET', '/whoami', undefined, {
    [MANAGER_OF_HEADER]: ID,
  });
  assert.deepEqual([code, body.code], [421, 'SWM_NOT_MANAGER']);
});
