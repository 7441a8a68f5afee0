import { GossipRow } from '../../proto/gen/swarm/gossip.ts';
import { KEY_LENGTH_MAX, VALUE_BYTES_MAX } from './constants.ts';
import { contentOf, type Keyring } from './keyring.ts';
import type { GossipTable } from './types.ts';

/** A row as it is kept. One that is gone stays as a tombstone, so that no late copy can revive it. */
export interface Entry {
  readonly networkId: string;
  readonly table: GossipTable;
  readonly key: string;
  readonly owner: string;
  readonly version: number;
  /** The same array as long as the content is the same: then it is checked once. */
  value: Uint8Array;
  readonly deleting: boolean;
  /** As it travels: with the signature of its owner. */
  readonly sealed: Buffer;
}

const TABLES: readonly string[] = ['endpoints', 'peers'] satisfies GossipTable[];

export function sealEntry(keyring: Keyring, row: Omit<Entry, 'sealed'>): Entry {
  const content = GossipRow.encode({ ...row, value: Buffer.from(row.value) }).finish();
  return { ...row, sealed: keyring.seal('row', content) };
}

/** Throws when it is no row that a node of ours would write. Its signature is not looked at. */
export function openEntry(sealed: Uint8Array): Entry {
  // A copy of its own: a part of the message would keep all of the message in memory.
  const own = Buffer.from(new Uint8Array(sealed).buffer);
  const row = GossipRow.decode(contentOf(own));
  if (!TABLES.includes(row.table)) throw new Error(`unknown table ${row.table.slice(0, 20)}`);
  if (row.key === '' || row.key.length > KEY_LENGTH_MAX) throw new Error('invalid key length');
  if (row.value.length > VALUE_BYTES_MAX) throw new Error('the value is too long');
  if (row.deleting && row.value.length > 0) throw new Error('a tombstone must not have a value');
  return { ...row, table: row.table as GossipTable, sealed: own };
}

/** Of a statement: signatures differ whenever anything does. */
export function hashOf(sealed: Buffer): number {
  return sealed.readUInt32LE(0);
}
