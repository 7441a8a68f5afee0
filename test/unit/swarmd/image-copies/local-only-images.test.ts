import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { Commit, StoreChange } from '../../../../manager/store/types.ts';
import { mayLackCopies } from '../../../../swarmd/image-copies/local-only-images.ts';
import { node, task } from '../../manager/nodes/dispatcher/objects.ts';

const commit = (change: StoreChange): Commit => ({ index: 1, changes: [change], restored: false });

test('without local-only images, only a task that reports one causes a scan of all tasks', () => {
  const joined = commit({ type: 'create', kind: 'node', object: node('n1') });
  assert.equal(mayLackCopies(joined, false), false);
  assert.equal(mayLackCopies(joined, true), true);
  const object = task('t1', 'n1', { status: { container: { homemadeImageBytes: 1 } } });
  assert.equal(mayLackCopies(commit({ type: 'create', kind: 'task', object }), false), true);
});
