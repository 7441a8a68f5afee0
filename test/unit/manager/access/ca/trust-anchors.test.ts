import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { AddressInfo } from 'node:net';
import { type TestContext, test } from 'node:test';
import { connect, createServer } from 'node:tls';
import { createRootCa, type RootCa } from '../../../../../manager/access/ca/pki/root-ca.ts';
import { trustAnchors } from '../../../../../manager/access/ca/pki/trust-anchors.ts';
import { createCertificateRequest } from '../../../../../manager/access/ca/pki/x509.ts';
import { NodeRole } from '../../../../../proto/gen/swarm/types.ts';
import { LOOPBACK } from '../../../../support/loopback.ts';
import { legacyRoot } from './legacy-root.ts';

const HOUR = 3_600_000;
const YEAR = 365 * 24 * HOUR;

/** Connects, trusting `ca`, to a server whose certificate `root` issued at `now`. */
async function handshake(
  t: TestContext,
  root: RootCa,
  ca: string | Buffer,
  now = Date.now(),
): Promise<void> {
  const { csrPem, privateKeyPem: key } = await createCertificateRequest();
  const identity = { nodeId: 'n', role: NodeRole.MANAGER, clusterId: 'c' };
  const cert = await root.issue({ csrPem, identity, validityMs: HOUR, now });
  const server = createServer({ cert, key, ca: trustAnchors(root.certificatePem) });
  t.after(() => server.close());
  await once(server.listen(0, LOOPBACK), 'listening');
  const { port } = server.address() as AddressInfo;
  const socket = connect({ host: LOOPBACK, port, ca, servername: 'swarm-manager' });
  await once(socket, 'secureConnect').finally(() => socket.destroy());
}

for (const [clock, now] of Object.entries({
  'two hours fast': Date.now() + 2 * HOUR,
  'in 2090': Date.UTC(2090, 0),
  'in 1970': 60_000,
})) {
  test(`a root that was made with the clock ${clock} is trusted`, async (t) => {
    const [fresh, legacy] = [await createRootCa(now), await legacyRoot(now)];
    await handshake(t, fresh, fresh.certificatePem);
    await assert.rejects(handshake(t, legacy, legacy.certificatePem), /not yet valid|expired/);
    await handshake(t, legacy, trustAnchors(legacy.certificatePem));
  });
}

test('an older node accepts a peer with a redated root', async (t) => {
  const root = await legacyRoot(Date.now());
  await handshake(t, root, root.certificatePem);
});

test("the key, a leaf's dates and the dates of a user's root still count", async (t) => {
  const future = Date.now() + YEAR;
  const [root, own] = [await legacyRoot(future), await legacyRoot(future, 'CN=own')];
  const ca = trustAnchors(root.certificatePem);
  await assert.rejects(handshake(t, await legacyRoot(future), ca), /signature/);
  await assert.rejects(handshake(t, root, ca, future), /not yet valid/);
  await assert.rejects(handshake(t, own, trustAnchors(own.certificatePem)), /not yet valid/);
});
