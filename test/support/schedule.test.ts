import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate } from 'node:timers/promises';
import { isLongTest, matching, rotated, runPool } from './schedule.ts';

test('filters select each file once, and a filter that matches nothing is an error', () => {
  const names = ['cron', 'stack-api', 'stack-demo', 'why'];
  assert.deepEqual(matching(names, []), names);
  assert.deepEqual(matching(names, ['why', 'stack', 'demo']), names.slice(1));
  assert.throws(() => matching(names, ['why', 'corn']), /no test file has "corn"/);
});

test('rotation gives every file every position', () => {
  const orders = [300, 301, 302].map((seed) => rotated(['a', 'b', 'c'], seed).join(''));
  assert.deepEqual(orders, ['abc', 'bca', 'cab']);
  assert.deepEqual(rotated([], 7), []);
});

test('a pool starts nothing after its deadline, and waits for what has started', async () => {
  const started = new Map<string, () => void>();
  let isInTime = true;
  let notRun: string[] | undefined;
  void runPool(['a', 'b', 'c', 'd', 'e'], {
    concurrency: 2,
    mayStart: () => isInTime,
    run: (name) => new Promise((resolve) => started.set(name, resolve)),
  }).then((rest) => (notRun = rest));
  const finish = (name: string) => setImmediate(started.get(name)?.());

  assert.deepEqual([...started.keys()], ['a', 'b']);
  await finish('b');
  isInTime = false;
  await finish('a');
  assert.deepEqual([...started.keys()], ['a', 'b', 'c']);
  assert.equal(notRun, undefined);
  await finish('c');
  assert.deepEqual(notRun, ['d', 'e']);
});

test('serial items run one at a time, and the others overtake them', async () => {
  const started = new Map<string, () => void>();
  const done = runPool(['vm1', 'vm2', 'a', 'vm3'], {
    concurrency: 3,
    mayStart: () => true,
    isSerial: (name) => name.startsWith('vm'),
    run: (name) => new Promise((resolve) => started.set(name, resolve)),
  });
  const finish = (name: string) => setImmediate(started.get(name)?.());

  await finish('a');
  assert.deepEqual([...started.keys()], ['vm1', 'a']);
  await finish('vm1');
  assert.deepEqual([...started.keys()], ['vm1', 'a', 'vm2']);
  await finish('vm2');
  await finish('vm3');
  assert.deepEqual(await done, []);
});

test('a test is long by its directory or by its suffix', () => {
  const long = ['test/e2e/long/a.test.ts', 'test/sim/a.long.test.ts', 'a.long.test.ts'];
  const others = ['test/e2e/long/helper.ts', 'test/e2e/a.test.ts', 'test/unit/long.test.ts'];
  assert.deepEqual([...long, ...others].filter(isLongTest), long);
});
