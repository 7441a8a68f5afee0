import assert from 'node:assert/strict';
import { test } from 'node:test';
import { previewPromotion } from '../../../../../manager/data/operations/sources/promotion/describe.ts';
import { standbyProblems } from '../../../../../manager/health/findings/data/standby-findings.ts';
import { restamp, updateClaim } from '../../../../../manager/model/volumes/claims.ts';
import { standbyBench } from './standby-bench.ts';

test('the plan and the finding warn of a standby copy that predates a restore', async (t) => {
  const bench = await standbyBench(t);
  const now = bench.clock.now();
  const warnings = () =>
    bench.store.view((tx) => [
      previewPromotion(tx, 'data', now).DataWarnings?.join() ?? '',
      standbyProblems({ tx, now }, 'data')[0]?.details.join() ?? '',
    ]);
  await bench.protect();
  await bench.down('a');
  await bench.store.update((tx) => restamp(tx, 'a/wal', { generation: 2 }));
  assert.deepEqual(warnings(), ['', '']);
  await bench.store.update((tx) => updateClaim(tx, 'a/wal', { isRestored: true }));
  for (const text of warnings()) assert.match(text, /wal predates its last restore.*restore again/);
});
