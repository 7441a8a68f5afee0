import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hangs } from '../records/move-bench.ts';
import { USED_BY_DB } from '../records/record-bench.ts';
import { standbyBench } from '../standby/standby-bench.ts';

test("a volume keeps its group's policy while a promotion splits the group", async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  await bench.down('a');
  bench.faults.promote = hangs;
  await bench.promote();
  await bench.report('b', { ...USED_BY_DB, id: 'data', generation: 3 });
  assert.ok(bench.store.view((tx) => tx.get('protection', 'wal')?.declared?.standby));
});

test('a task that waits for a lost volume offers the start of its node, then the promotion', async (t) => {
  const bench = await standbyBench(t);
  await bench.protect();
  await bench.down('a');
  await bench.run(10_000);
  const errors = bench.store.view((tx) => [...tx.all('task')].map(({ status }) => status?.err));
  assert.match(
    errors.join(),
    /start the node;.* if the node is lost, .*"swarmctl volume promote data" \(loses any later writes\)/,
  );
});
