import assert from 'node:assert/strict';
import { test } from 'node:test';
import { renewalTime, retryDelay } from '../../../../../manager/access/ca/node/renewal.ts';
import fc from '../../../../support/fast-check.ts';
import { seededRandom } from '../../../../support/seeded-random.ts';

test('certificates are renewed at 50-80 % of their validity', () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 1e11 }), fc.nat(), (length, seed) => {
      const due = renewalTime({ notBefore: 0, notAfter: length }, seededRandom(seed));
      assert(due >= length * 0.5 && due <= length * 0.8);
    }),
  );
});

test('tries after failures grow apart up to an hour', () => {
  const random = seededRandom(1);
  for (const [failures, ceiling] of [
    [1, 5_000],
    [2, 10_000],
    [5, 80_000],
    [50, 3_600_000],
  ] as const) {
    const delay = retryDelay(failures, random);
    assert(delay >= ceiling / 2 && delay <= ceiling, `${failures} failures: ${delay} ms`);
  }
});
