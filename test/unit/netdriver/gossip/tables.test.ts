import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openEntry, sealEntry } from '../../../../netdriver/gossip/tables/entry.ts';
import { Keyring } from '../../../../netdriver/gossip/tables/keyring.ts';
import { Tables } from '../../../../netdriver/gossip/tables/tables.ts';
import { identityOf } from './sim-cluster.ts';

function tablesOf(nodeId: string): Tables {
  const keyring = new Keyring(identityOf(nodeId));
  const tables = new Tables(
    { membership: { validFrom: () => 0 }, seal: (row) => sealEntry(keyring, row) },
    { selfId: nodeId, startTime: 1 },
  );
  tables.join('net1');
  return tables;
}

test('a network that is asked for many times is answered once', () => {
  const tables = tablesOf('n0');
  const row = tables.put('net1', 'endpoints', 'e1', Buffer.from('1'));
  const digest = Array(1_000).fill({ networkId: 'net1', owners: [] });
  assert.deepEqual(tables.missingIn(digest, { ownOnly: false }), { rows: [row], more: false });
  assert.equal(tables.digest(digest.map(({ networkId }) => networkId)).length, 1);
});

test('a value that is written anew as it was need not be checked again', () => {
  const [writer, reader] = [tablesOf('n0'), tablesOf('n1')];
  const first = writer.put('net1', 'endpoints', 'e1', Buffer.from('1'));
  assert.ok(reader.accept(openEntry(first.sealed)));
  const shown = () => reader.rows('net1', 'endpoints')[0]?.value;
  const checked = shown();
  const [renewed] = writer.renew('net1');
  assert.ok(renewed);
  assert.equal(reader.accept(openEntry(renewed.sealed)), undefined);
  assert.equal(shown(), checked);
});
