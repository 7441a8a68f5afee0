import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fakeCheckout, LAB_TEST, UNIT_TEST } from './fake-checkout.ts';
import { selectChanged } from './selection.ts';

const { graph, tests } = fakeCheckout();
const selected = (path: string) => Object.fromEntries(selectChanged(graph, tests, [path]).reasons);

test("a lab's test is selected by its declaration, and another by its imports", () => {
  for (const path of ['manager/cron/runs.ts', 'manager/cron/deleted.ts'])
    assert.deepEqual(selected(path), { [LAB_TEST]: [`covers ${path}`] });
  assert.deepEqual(selected('manager/plan.ts'), { [UNIT_TEST]: ['uses manager/plan.ts'] });
  assert.deepEqual(selected('manager/cron-like.ts'), {});
});

test('a test is selected by its own file, its helpers and the pages that it follows', () => {
  assert.deepEqual(selected(LAB_TEST), { [LAB_TEST]: ['changed'] });
  for (const path of [
    'test/e2e/lab.ts',
    'cluster.sh',
    'test/support/write-programs.ts',
    'docs/cron.md',
  ])
    assert.deepEqual(selected(path), { [LAB_TEST]: [`uses ${path}`] });
});

test('shared code selects the tests of its nearest declared importers', () => {
  assert.deepEqual(selected('common/time.ts'), {
    [LAB_TEST]: ['covers manager/cron/runs.ts, which uses common/time.ts'],
  });
});

test('the lock file selects every test', () => {
  assert.deepEqual(Object.keys(selected('package-lock.json')), [LAB_TEST, UNIT_TEST]);
});

test('product code that selects nothing is named, and documentation is not', () => {
  const changed = ['common/unused.ts', 'docs/other.md', 'README.md'];
  assert.deepEqual(selectChanged(graph, tests, changed), {
    reasons: new Map(),
    uncovered: ['common/unused.ts'],
  });
});

test("a test inherits its helpers' declarations", () => {
  assert.deepEqual(
    tests.map(({ needs }) => needs),
    [['sshd'], []],
  );
});
