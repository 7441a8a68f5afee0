import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runExtremes } from '../extremes/run.ts';
import { noLab } from './lab.ts';

const SEED = 1;

test('an extreme value in any field is refused within 1 s, or handled without an election in 1 GiB', {
  skip: noLab,
}, async (t) => {
  const { violations, ...figures } = await runExtremes({ seed: SEED, valuesPerField: 1 });
  t.diagnostic(JSON.stringify(figures));
  assert.deepEqual(violations, [], `repeat with: npm run extremes -- --seed ${SEED} --values 1`);
  assert.ok(figures.accepted > 100 && figures.refused > 100, 'the samples have become invalid');
});
