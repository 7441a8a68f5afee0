import assert from 'node:assert/strict';
import { randomBytes, X509Certificate } from 'node:crypto';
import { test } from 'node:test';
import { privateKeyOf } from '../../../../common/system/crypto/ed25519.ts';
import { selfSigned } from '../../../../netdriver/gossip/transport/member-sockets.ts';

test('the certificate of a key has the key, is signed with it, and never expires', () => {
  const key = privateKeyOf(randomBytes(32));
  const certificate = new X509Certificate(selfSigned(key));
  assert.ok(certificate.checkPrivateKey(key));
  assert.ok(certificate.verify(certificate.publicKey));
  assert.equal(new Date(certificate.validFrom).getTime(), 0);
  assert.equal(new Date(certificate.validTo).getUTCFullYear(), 9999);
});
