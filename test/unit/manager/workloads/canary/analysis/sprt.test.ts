import assert from 'node:assert/strict';
import { test } from 'node:test';
import { conditionalLogLikelihood } from '../../../../../../manager/workloads/canary/analysis/sprt.ts';

function choose(n: number, k: number): number {
  return k === 0 ? 1 : (choose(n - 1, k - 1) * n) / k;
}

test('the likelihood ratio has mean 1 under the null hypothesis', () => {
  for (const hits of [0, 1, 7, 33, 36]) {
    let mean = 0;
    for (let x = Math.max(0, hits - 30); x <= Math.min(6, hits); x++) {
      const table = { stable: { hits: hits - x, total: 30 }, canary: { hits: x, total: 6 } };
      const ratio = Math.exp(
        conditionalLogLikelihood(table, 6) - conditionalLogLikelihood(table, 1),
      );
      mean += (ratio * choose(6, x) * choose(30, hits - x)) / choose(36, hits);
    }
    assert.ok(Math.abs(mean - 1) < 1e-9, `${hits} hits: ${mean}`);
  }
});

test('the largest counts do not overflow', () => {
  const table = { stable: { hits: 1e9, total: 4e9 }, canary: { hits: 3e9, total: 4e9 } };
  const at = (oddsRatio: number) => conditionalLogLikelihood(table, oddsRatio);
  assert.ok(at(9) > at(8) && at(9) > at(10) && Number.isFinite(at(90)));
});
