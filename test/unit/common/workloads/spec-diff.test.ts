import assert from 'node:assert/strict';
import { test } from 'node:test';
import { comparisonKey, diffSpecs } from '../../../../common/workloads/spec-diff.ts';

test('list items are matched by target', () => {
  const before = { Mounts: [{ Target: '/b' }] };
  const after = { Mounts: [{ Target: '/a' }, { Target: '/b' }] };
  assert.deepEqual(diffSpecs(before, after), [
    { path: 'Mounts[/a].Target', from: undefined, to: '/a' },
  ]);
});

test('a zero value differs from an absent one, unless isSet rejects it', () => {
  assert.deepEqual(diffSpecs({}, { TTY: false }), [{ path: 'TTY', from: undefined, to: false }]);
  assert.deepEqual(diffSpecs({}, { TTY: false }, { isSet: Boolean }), []);
});

test('a comparison key ignores key order and empty fields, but not list order or bytes', () => {
  assert.equal(comparisonKey({ a: 1, b: 2, c: { d: [] } }), comparisonKey({ b: 2, a: 1 }));
  assert.notEqual(comparisonKey(['a', 'b']), comparisonKey(['b', 'a']));
  assert.notEqual(comparisonKey(Uint8Array.of(1, 11)), comparisonKey(Uint8Array.of(11, 1)));
});
