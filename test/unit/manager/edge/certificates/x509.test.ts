import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { parseRoute } from '../../../../../common/edge/routes/parse.ts';
import { x509 } from '../../../../../manager/access/ca/pki/x509.ts';
import { x509Pki as pki } from '../../../../../manager/edge/certificates/x509-pki.ts';
import { Secret } from '../../../../../proto/gen/swarm/objects.ts';
import { originOf } from '../../policy/fixture.ts';
import { CertificateWorld, DAY, HOST } from './certificate-world.ts';

const LONG_HOST = `${'a'.repeat(63)}.${'b'.repeat(63)}.test`;

for (const host of ['localhost', '*.shop.test', LONG_HOST]) {
  test(`an internal leaf is a server certificate for ${host.slice(-20)}`, async () => {
    const root = await pki.createRoot(Date.now());
    const pair = await pki.createLeaf(root, host, Date.now());
    const [issuer, leaf] = [new X509Certificate(root.chainPem), new X509Certificate(pair.chainPem)];
    assert.ok(issuer.ca && !leaf.ca && leaf.checkIssued(issuer) && leaf.verify(issuer.publicKey));
    assert.ok(leaf.checkHost(host.replace('*', 'www'), { subject: 'never' }));
    assert.deepEqual(leaf.keyUsage, [x509.ExtendedKeyUsage.serverAuth]);
    assert.equal(leaf.subject.includes('CN='), host !== LONG_HOST);
    assert.match(pki.readLeaf(pair, host).ariId, /^[\w-]{27}\.[\w-]{22}$/);
    assert.throws(() => pki.readLeaf(pair, 'other.test'), /not valid for other.test/);
    assert.throws(() => pki.readLeaf({ ...pair, keyPem: root.keyPem }, host), /does not match/);
  });
}

test('concurrent first requests for the root get the same one, without its key', async () => {
  const { control } = new CertificateWorld();
  const [first, second] = await Promise.all([
    control.internalRoot({}),
    control.internalRoot({}, originOf('viewer')),
  ]);
  assert.deepEqual(first, second);
  assert.match(first.pem, /^-+BEGIN CERTIFICATE-+[^-]+-+END CERTIFICATE-+\n$/);
});

test("a secret's certificate is valid, then expiring, then expired", async () => {
  const world = new CertificateWorld();
  world.clock.step(Date.now());
  const { chainPem, keyPem } = await pki.createLeaf(
    await pki.createRoot(Date.now()),
    HOST,
    Date.now(),
  );
  const spec = { annotations: { name: 'pem' }, data: Buffer.from(keyPem + chainPem) };
  await world.store.update((tx) => tx.create('secret', Secret.fromPartial({ id: 'id', spec })));
  const route = { ...parseRoute(`${HOST}:80,cert=pem`), cert: { name: 'pem', id: 'id' } };
  await world.service('web', { spec: { routing: { routes: [route] } } });
  for (const state of ['valid', 'expiring', 'expired'])
    assert.equal((await world.after(40 * DAY)).State, state);
  assert.match(world.status().Message, /rotate secret pem/);
});
