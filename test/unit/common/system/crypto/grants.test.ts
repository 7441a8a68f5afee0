import assert from 'node:assert/strict';
import crypto from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { describe, test } from 'node:test';
import { GrantSigner, GrantVerifier } from '../../../../../common/system/crypto/grants.ts';
import { EndpointGrant, SignedGrant } from '../../../../../proto/gen/swarm/gossip.ts';

const signer = new GrantSigner(Buffer.alloc(32, 1));
const grantFor = (nodeId: string) => signer.sign(EndpointGrant.fromPartial({ nodeId }));

describe('GrantVerifier', () => {
  test('verifies the signature of a repeated grant once', (t) => {
    const verify = t.mock.method(crypto, 'verify');
    syncBuiltinESMExports();
    t.after(() => {
      verify.mock.restore();
      syncBuiltinESMExports();
    });
    const verifier = new GrantVerifier([signer.publicKey]);
    for (const nodeId of ['a', 'b', 'a', 'a', 'b']) {
      assert.equal(verifier.open(grantFor(nodeId)).nodeId, nodeId);
    }
    assert.equal(verify.mock.callCount(), 2);
  });

  test('rejects, every time, a verified signature on another verified grant', () => {
    const verifier = new GrantVerifier([signer.publicKey]);
    const [a, b] = [grantFor('a'), grantFor('b')];
    verifier.open(a);
    verifier.open(b);
    const { signature } = SignedGrant.decode(b);
    const mixed = SignedGrant.encode({ ...SignedGrant.decode(a), signature }).finish();
    assert.throws(() => verifier.open(mixed), /signature of its grant is invalid/);
    assert.throws(() => verifier.open(mixed), /signature of its grant is invalid/);
  });
});
