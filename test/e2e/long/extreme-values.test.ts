// @covers manager/admission swarmd/api

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { runExtremes } from '../../faults/extremes/run.ts';
import { noLab } from '../lab.ts';

// A sample; `npm run check -- extremes` covers every field.
const SEED = 1;

test('an extreme value in any field is refused within 1 s, or handled without an election in 1 GiB', {
  skip: noLab,
}, async (t) => {
  const { violations, ...figures } = await runExtremes({ seed: SEED, valuesPerField: 1, every: 7 });
  t.diagnostic(JSON.stringify(figures));
  assert.deepEqual(
    violations,
    [],
    `repeat with: npm run check -- extremes --seed ${SEED} --values 1`,
  );
  assert.ok(figures.accepted > 20 && figures.refused > 20, 'the samples have become invalid');
});
