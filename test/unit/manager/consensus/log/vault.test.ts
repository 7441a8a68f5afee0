import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { systemRandom } from '../../../../../common/base/random.ts';
import { Vault } from '../../../../../manager/consensus/log/vault.ts';
import { KEYS, keyRing } from '../harness.ts';

describe('the vault', () => {
  it('never seals twice the same way', () => {
    const vault = new Vault({ keys: KEYS, random: systemRandom });
    const sealed = Array.from({ length: 100 }, () =>
      vault.seal('x', Buffer.from('y')).toString('hex'),
    );
    assert.equal(new Set(sealed).size, 100);
  });

  it('notices every change', () => {
    const vault = new Vault({ keys: KEYS, random: systemRandom });
    const sealed = vault.seal('name', Buffer.from('plain text'));
    assert.equal(vault.open('name', sealed).toString(), 'plain text');
    assert.throws(() => vault.open('other', sealed), { code: 'SWM_DAMAGED' });
    for (let i = 0; i < sealed.length; i++) {
      const changed = Buffer.from(sealed);
      changed[i]! ^= 1;
      assert.throws(() => vault.open('name', changed), { code: 'SWM_DAMAGED' }, `byte ${i}`);
      assert.throws(() => vault.open('name', sealed.subarray(0, i)), { code: 'SWM_DAMAGED' });
    }
    const otherVault = new Vault({ keys: keyRing(2), random: systemRandom });
    assert.throws(() => otherVault.open('name', sealed), { code: 'SWM_LOCKED' });
  });
});
