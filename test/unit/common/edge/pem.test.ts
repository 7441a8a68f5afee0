import assert from 'node:assert/strict';
import {
  createPrivateKey,
  generateKeyPairSync,
  type KeyObject,
  X509Certificate,
} from 'node:crypto';
import { test } from 'node:test';
import { checkCertificate, readKeyPair } from '../../../../common/edge/routes/pem.ts';
import fc from '../../../support/fast-check.ts';
import { issue, pemFor } from '../../../support/route-secrets.ts';

const root = await issue('root');
const intermediate = await issue('intermediate', { issuer: root });
const { cert, key } = await issue('*.example.com', {
  issuer: intermediate,
  from: 1_000,
  to: 9_000,
});

test('order, line endings, a BOM, repeats and other content do not change the key pair', async () => {
  const sec1 = createPrivateKey(key).export({ type: 'sec1', format: 'pem' });
  const parts = [
    cert,
    cert,
    sec1,
    intermediate.cert,
    root.cert,
    (await issue('other')).cert,
    'Bag Attributes\n',
  ];
  const shuffled = fc.shuffledSubarray(parts, { minLength: parts.length });
  fc.assert(
    fc.property(shuffled, fc.constantFrom('\n', '\r\n', ' \n  ', ''), (blocks, newline) => {
      const pair = readKeyPair(`\uFEFF${blocks.join('').replaceAll('\n', newline)}`);
      assert.deepEqual(pair, { chainPem: cert + intermediate.cert + root.cert, keyPem: key });
    }),
    { numRuns: 20 },
  );
});

test('an unusable PEM file is refused with the cause', async () => {
  const withKey = (other: KeyObject, options = {}) =>
    cert + other.export({ type: 'pkcs8', format: 'pem', ...options });
  const encrypted = { cipher: 'aes-128-cbc', passphrase: 'test' };
  for (const [pem, message] of [
    [key, /no certificate/],
    [cert, /no private key/],
    [cert + root.key, /does not match/],
    [cert + key + root.key, /more than one/],
    [cert + key.slice(0, 90), /key is truncated/],
    [key + cert + intermediate.cert.slice(0, 90), /certificate 2 is truncated/],
    [withKey(createPrivateKey(key), encrypted), /encrypted/],
    [withKey(createPrivateKey(key), { ...encrypted, type: 'sec1' }), /encrypted/],
    [withKey(generateKeyPairSync('rsa', { modulusLength: 1024 }).privateKey), /RSA with 1024 bits/],
    [withKey(generateKeyPairSync('ed25519').privateKey), /key type ed25519/],
    [await pemFor('a.test', { issuer: root, hash: 'SHA-1' }), /chain is too weak/],
    [(cert + key).padEnd(70_000), /over the limit/],
  ] as const)
    assert.throws(() => readKeyPair(pem), { code: 'SWM_INVALID_ARGUMENT', message });
});

test('a wildcard certificate covers one label, while it is valid', () => {
  const check = (host: string, now = 5_000) =>
    checkCertificate(new X509Certificate(cert), host, now);
  for (const host of ['a.example.com', '*.example.com', 'xn--bcher-kva.example.com']) check(host);
  for (const host of ['example.com', 'a.b.example.com', '*.b.example.com', 'a.example.org'])
    assert.throws(() => check(host), /is for \*\.example\.com, not for/);
  assert.throws(() => check('a.example.com', 0), /not valid before 1970/);
  assert.throws(() => check('a.example.com', 10_000), /expired on 1970/);
});
