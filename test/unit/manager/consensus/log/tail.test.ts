import assert from 'node:assert/strict';
import { test } from 'node:test';
import { EntryType } from 'raft-ts';
import { LogTail } from '../../../../../manager/consensus/log/tail.ts';

test('a small entry does not hold a slab of the buffer pool', () => {
  const tail = new LogTail({
    identity: { raftId: 1, nodeId: 'n' },
    hardState: { term: 1, vote: 0, commit: 0 },
    snapshot: undefined,
    entries: [],
    prevTerm: 0,
  });
  const entry = { term: 1, index: 1, type: EntryType.Normal, data: Buffer.from('status') };
  tail.append([entry]);
  const [stored] = tail.entries(1, 2, Infinity);
  assert.deepEqual(stored, entry);
  assert.equal(stored.data.buffer.byteLength, entry.data.length);
});
