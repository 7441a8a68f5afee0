import { unpooled } from '../../../common/base/unpooled.ts';
import { GossipRow } from '../../../proto/gen/swarm/gossip.ts';
import { KEY_LENGTH_MAX, VALUE_BYTES_MAX } from '../constants.ts';
import type { GossipTable } from '../types.ts';
import { contentOf, type Keyring } from './keyring.ts';

/** A stored gossip entry. A deleted one stays as a tombstone, so that a late copy cannot revive it. */
export interface Entry {
  readonly networkId: string;
  readonly table: GossipTable;
  readonly key: string;
  readonly owner: string;
  readonly version: number;
  /** The array's identity is stable while the content is, so that it is validated once. */
  value: Uint8Array;
  readonly deleting: boolean;
  /** The wire form, with the owner's signature. */
  readonly sealed: Buffer;
}

const TABLES: readonly string[] = ['endpoints', 'peers', 'wakes'] satisfies GossipTable[];

export function sealEntry(keyring: Keyring, row: Omit<Entry, 'sealed'>): Entry {
  const content = GossipRow.encode({ ...row, value: Buffer.from(row.value) }).finish();
  return { ...row, sealed: unpooled(keyring.seal('row', content)) };
}

/** Throws if the entry is malformed. Does not verify the signature. */
export function openEntry(sealed: Uint8Array): Entry {
  const own = unpooled(sealed);
  const row = GossipRow.decode(contentOf(own));
  if (!TABLES.includes(row.table)) throw new Error(`unknown table ${row.table.slice(0, 20)}`);
  if (row.key === '' || row.key.length > KEY_LENGTH_MAX) throw new Error('invalid key length');
  if (row.value.length > VALUE_BYTES_MAX) throw new Error('the value is too long');
  if (row.deleting && row.value.length > 0) throw new Error('a tombstone must not have a value');
  return { ...row, table: row.table as GossipTable, sealed: own };
}

/** Hashes a signed statement by its signature, which changes with any content. */
export function hashOf(sealed: Buffer): number {
  return sealed.readUInt32LE(0);
}
