import assert from 'node:assert/strict';
import { test } from 'node:test';
import { orphanedStandbys } from '../../../../../manager/data/kept/inventory.ts';
import { standbyBench } from '../standby/standby-bench.ts';

test('an orphaned standby copy names the commands that remove it', async (t) => {
  const bench = await standbyBench(t);
  const { control, store } = bench;
  const reasons = () =>
    store
      .view(orphanedStandbys)
      .map(({ Spared }) => Spared)
      .join('\n');
  await bench.protect();
  await bench.remove();
  await bench.down('a');
  await bench.settled(store.update((tx) => tx.remove('node', 'a')));
  assert.match(reasons(), /volume release a\/data && swarmctl volume update --no-standby data$/m);
  await bench.settled(control.releaseVolume({ nodeId: 'a', volume: 'data' }));
  await bench.unprotect();
  assert.doesNotMatch(bench.copies(), /data/);
});
