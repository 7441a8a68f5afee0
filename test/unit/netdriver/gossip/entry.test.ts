import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sealEntry } from '../../../../netdriver/gossip/tables/entry.ts';
import type { Keyring } from '../../../../netdriver/gossip/tables/keyring.ts';

test("a node's own tombstone does not hold a slab of the buffer pool", () => {
  const keyring: Pick<Keyring, 'seal'> = { seal: (_kind, content) => Buffer.concat([content]) };
  const { sealed } = sealEntry(keyring as Keyring, {
    networkId: 'n',
    table: 'endpoints',
    key: 'k',
    owner: 'a',
    version: 1,
    value: new Uint8Array(),
    deleting: true,
  });
  assert.equal(sealed.buffer.byteLength, sealed.length);
});
