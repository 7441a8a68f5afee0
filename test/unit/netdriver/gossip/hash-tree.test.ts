import assert from 'node:assert/strict';
import { test } from 'node:test';
import { HashTree } from '../../../../netdriver/gossip/tables/hash-tree.ts';

const sealedOf = (text: string) => Buffer.from(text.padEnd(4));
const OWNERS = Array.from({ length: 200 }, (_, i) => `n${i}`);

function treeOf(owners: readonly string[]): HashTree {
  const tree = new HashTree();
  for (const owner of owners) tree.add(owner, sealedOf(owner));
  return tree;
}

test('the root depends on the content, not on its history', () => {
  const [a, b] = [treeOf(OWNERS), treeOf([...OWNERS, 'gone'].reverse())];
  assert.notDeepEqual(a.root(), b.root());
  b.remove('gone', sealedOf('gone'));
  assert.deepEqual(a.root(), b.root());
});

test('one differing owner is found in one bucket, from both sides', () => {
  for (const owners of [OWNERS, []]) {
    const [a, b] = [treeOf(owners), treeOf([...owners, 'new'])];
    const buckets = a.differingBuckets(b.bucketHashes());
    assert.equal(buckets.length, 1);
    assert.deepEqual(b.differingBuckets(a.bucketHashes()), buckets);
    const found = b.owners(new Set(buckets)).map(({ owner }) => owner);
    assert.ok(found.includes('new') && found.length < 20, found.join());
  }
});
