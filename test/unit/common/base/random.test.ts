import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemRandom } from '../../../../common/base/random.ts';

test('pooled random bytes never repeat, and do not expose the pool', () => {
  const values = Array.from({ length: 1_000 }, () => systemRandom.bytes(17));
  assert.ok(values.every(({ length, buffer }) => length === 17 && buffer.byteLength === 17));
  const ends = values.flatMap((value) => [value.subarray(0, 8).join(), value.subarray(9).join()]);
  assert.equal(new Set(ends).size, ends.length);
});
