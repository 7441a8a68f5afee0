import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { systemClock } from '../../../common/async/clock.ts';
import { createCertificateRequest, writeNodeFiles } from '../../../manager/access/ca/index.ts';
import { validityOf } from '../../../manager/access/ca/pki/clock-skew.ts';
import { createRootCa, type RootCa } from '../../../manager/access/ca/pki/root-ca.ts';
import {
  authenticateRenewal,
  expiredRenewalRequest,
  RENEWAL_GRACE_MS,
  requireRenewable,
} from '../../../manager/access/ca/signing/expired-certificate.ts';
import { SecurityConfig } from '../../../manager/index.ts';
import { Cluster, Node } from '../../../proto/gen/swarm/objects.ts';
import { NodeRole, NodeState } from '../../../proto/gen/swarm/types.ts';
import { tempDir } from '../../support/cleanup.ts';
import { bootstrapNode, components, enrolNode, joinNode, joinTokens } from './cluster.ts';

const DAY_MS = 24 * 3_600_000;
const IDENTITY = { nodeId: 'w1', role: NodeRole.WORKER, clusterId: 'c1' };

/** The files of a node whose certificate expired `agoMs` ago. */
async function expiredFiles(root: RootCa, identity = IDENTITY, agoMs = DAY_MS) {
  const { csrPem, privateKeyPem: keyPem } = await createCertificateRequest();
  const now = systemClock.now() - agoMs - DAY_MS;
  const certificatePem = await root.issue({ csrPem, identity, validityMs: DAY_MS, now });
  return { rootCaPem: root.certificatePem, certificatePem, keyPem };
}

/** The identity of `node` after a restart with an expired certificate. */
async function expired(
  t: TestContext,
  root: RootCa,
  node: { securityConfig: SecurityConfig },
  { remotes, agoMs }: { remotes: string[]; agoMs?: number },
): Promise<SecurityConfig> {
  const stateDir = await tempDir(t);
  await writeNodeFiles(stateDir, await expiredFiles(root, node.securityConfig.identity, agoMs));
  const config = await SecurityConfig.load({ ...components, remotes: () => remotes }, { stateDir });
  assert.ok(config, 'the files load');
  return config;
}

test('a worker renews through a follower, unless it is too late or was removed', async (t) => {
  const leader = await bootstrapNode(t);
  const root = leader.securityConfig.rootCa;
  const remotes = [(await joinNode(t, leader)).addr];
  const worker = await enrolNode(t, leader, (await joinTokens(leader)).worker);
  const { identity } = worker.securityConfig;

  const inTime = await expired(t, root, worker, { remotes, agoMs: RENEWAL_GRACE_MS - DAY_MS });
  await inTime.renew();
  assert.deepEqual(inTime.identity, identity);
  assert.ok(inTime.notAfter > systemClock.now(), 'the new certificate is valid');

  const late = await expired(t, root, worker, { remotes, agoMs: RENEWAL_GRACE_MS + DAY_MS });
  await assert.rejects(late.renew(), /expired more than 180 days ago/);

  await leader.manager.control.removeNode({ nodeId: identity.nodeId, force: true });
  const removed = await expired(t, root, worker, { remotes });
  removed.signLocallyWith(() => ({ signOwnCertificate: () => assert.fail('signed locally') }));
  await assert.rejects(removed.renew(), /was removed from swarm/);
});

test('a node that neither the store nor the blacklist has is refused', async (t) => {
  const { addr, securityConfig } = await bootstrapNode(t);
  const identity = { ...securityConfig.identity, nodeId: 'forgotten' };
  const node = { securityConfig: { identity } as SecurityConfig };
  const config = await expired(t, securityConfig.rootCa, node, { remotes: [addr] });
  await assert.rejects(config.renew(), /node forgotten was removed from swarm/);
});

test('a manager that reaches no leader signs its own, valid by the old clock too', async (t) => {
  const node = await bootstrapNode(t);
  const config = await expired(t, node.securityConfig.rootCa, node, { remotes: [] });
  const { notBefore } = config;
  await assert.rejects(config.renew(), { code: 'SWM_UNAVAILABLE' });
  config.signLocallyWith(() => node.manager);
  await config.renew();
  assert.deepEqual([config.identity, config.notBefore], [node.securityConfig.identity, notBefore]);
  assert.ok(config.notAfter > systemClock.now(), 'the new certificate is valid');
  // A valid certificate is only ever renewed by the leader.
  await assert.rejects(config.renew(), { code: 'SWM_UNAVAILABLE' });
});

test('a request needs a certificate of this swarm, and its key', async () => {
  const now = systemClock.now();
  const [root, other] = [await createRootCa(now), await createRootCa(now)];
  const rootCa = { caCert: Buffer.from(root.certificatePem) };
  const cluster = Cluster.fromPartial({ id: 'c1', rootCa });
  const files = await expiredFiles(root);
  const request = expiredRenewalRequest(files, 'csr');
  assert.equal(authenticateRenewal(request, cluster), 'w1');

  const foreign = await expiredFiles(other);
  const chained = (intermediate: string) => {
    const certificatePem = foreign.certificatePem + intermediate;
    return expiredRenewalRequest({ ...foreign, certificatePem }, 'csr');
  };
  const crossSigned = await root.crossSign(other.certificatePem, now);
  assert.equal(authenticateRenewal(chained(crossSigned), cluster), 'w1');

  for (const refused of [
    { ...request, csr: Buffer.from('another') },
    { ...request, signature: Buffer.alloc(0) },
    { ...request, certificate: Buffer.from('no certificate') },
    expiredRenewalRequest({ ...files, keyPem: foreign.keyPem }, 'csr'),
    expiredRenewalRequest(await expiredFiles(root, { ...IDENTITY, clusterId: 'c2' }), 'csr'),
    chained(''),
    chained(other.certificatePem),
    chained(files.certificatePem),
  ]) {
    assert.throws(() => authenticateRenewal(refused, cluster), { code: 'SWM_PERMISSION_DENIED' });
  }
});

test('a superseded certificate renews only once its node is down', async () => {
  const root = await createRootCa(systemClock.now());
  const old = await expiredFiles(root, IDENTITY, 10 * DAY_MS);
  const { certificatePem: latest } = await expiredFiles(root);
  const check = (state: NodeState) => {
    const certificate = { certificate: Buffer.from(latest) };
    const node = Node.fromPartial({ id: 'w1', certificate, description: {}, status: { state } });
    requireRenewable(old.certificatePem, node, validityOf(latest).notAfter);
  };
  check(NodeState.DOWN);
  assert.throws(() => check(NodeState.READY), /has a newer certificate/);
  // Each new leader marks the connected nodes as unknown.
  assert.throws(() => check(NodeState.UNKNOWN), /has a newer certificate/);
});

test("a promoted node's earlier worker key does not get a manager certificate", async () => {
  const root = await createRootCa(systemClock.now());
  const old = await expiredFiles(root, IDENTITY, 10 * DAY_MS);
  const recent = await expiredFiles(root);
  const check = (presented: typeof old, stored: typeof old) => {
    const certificate = { certificate: Buffer.from(stored.certificatePem) };
    const status = { state: NodeState.DOWN };
    const node = Node.fromPartial({ id: 'w1', role: NodeRole.MANAGER, certificate, status });
    requireRenewable(presented.certificatePem, node, systemClock.now());
  };
  assert.throws(() => check(old, recent), { code: 'SWM_PERMISSION_DENIED' });
  // Promoted while it was down, and the same in a swarm restored from an earlier backup.
  check(recent, recent);
  check(recent, old);
});
