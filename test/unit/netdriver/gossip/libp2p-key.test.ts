import assert from 'node:assert/strict';
import { test } from 'node:test';
import { generateKeyPairFromSeed } from '@libp2p/crypto/keys';
import { peerIdFromPrivateKey } from '@libp2p/peer-id';
import { privateKeyOf } from '../../../../common/system/crypto/ed25519.ts';
import { peerIdOf } from '../../../../common/system/crypto/gossip-identity.ts';
import { libp2pKey } from '../../../../netdriver/gossip/transport/pubsub.ts';
import fc from '../../../support/fast-check.ts';

test('key and peer id of a seed are those of libp2p', async () => {
  const seed = fc.uint8Array({ minLength: 32, maxLength: 32 });
  await fc.assert(
    fc.asyncProperty(seed, async (bytes) => {
      const expected = await generateKeyPairFromSeed('Ed25519', bytes);
      const key = libp2pKey(bytes);
      assert.ok(key.equals(expected));
      assert.ok(key.publicKey.equals(expected.publicKey));
      assert.equal(peerIdOf(privateKeyOf(bytes)), peerIdFromPrivateKey(expected).toString());
    }),
    { numRuns: 20 },
  );
});

test('what is no seed is refused', () => {
  assert.throws(() => libp2pKey(new Uint8Array(31)));
});
