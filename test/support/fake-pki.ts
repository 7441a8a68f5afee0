import assert from 'node:assert/strict';
import type { Pki } from '../../manager/edge/certificates/ports.ts';

export const LIFETIME_MS = 90 * 86_400_000;

/** A fake chain is this, as JSON. */
export interface FakeLeaf {
  readonly host: string;
  readonly key: string;
  readonly serial: string;
  readonly from: number;
  readonly to: number;
}

/** Numbered keys instead of cryptography, which is random and runs outside virtual time. */
export function fakePki(): Pki {
  let keys = 0;
  const newKey = (): string => `key${++keys}`;
  return {
    createRoot: async () => ({ chainPem: 'root', keyPem: newKey() }),
    async createLeaf(_root, host, now) {
      const key = newKey();
      const leaf: FakeLeaf = { host, key, serial: key, from: now, to: now + LIFETIME_MS };
      return { chainPem: JSON.stringify(leaf), keyPem: key };
    },
    async createCsr() {
      const key = newKey();
      return { keyPem: key, csr: key };
    },
    readLeaf(pair, expectedHost) {
      const { host, key, serial, from, to }: FakeLeaf = JSON.parse(pair.chainPem);
      assert.deepEqual([host, key], [expectedHost, pair.keyPem]);
      return { pair, serial, ariId: serial, notBefore: new Date(from), notAfter: new Date(to) };
    },
    createAccountKey: async () => newKey(),
    readAccountKey: (key) => ({ jwk: { key }, sign: () => key }),
  };
}
