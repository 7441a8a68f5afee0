import assert from 'node:assert/strict';
import { readdirSync, utimesSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { tempDir } from '../support/cleanup.ts';
import { kernelLacks } from '../support/skips.ts';
import type { Result } from '../support/summary.ts';
import { fakeCheckout, LAB_TEST, UNIT_TEST } from './fake-checkout.ts';
import type { LongTest } from './long-tests.ts';
import { Progress, type ProgressOptions } from './progress.ts';
import { PassRecord } from './record.ts';

const { tests } = fakeCheckout();
const [lab, unit] = tests as [LongTest, LongTest];
const FILE: Result = { kind: 'file', name: LAB_TEST, outcome: 'passed', ms: 1 };
const CASE: Result = { kind: 'test', name: 'a case', outcome: 'passed', ms: 1 };
const PASSED = [CASE, FILE];

async function runs(t: TestContext) {
  const directory = await tempDir(t);
  const start = (options: Partial<ProgressOptions> = {}) =>
    new Progress({
      tests,
      record: new PassRecord(directory),
      keyOf: (test) => (test === lab ? 'lab' : 'unit'),
      rerun: false,
      changedInput: () => undefined,
      ...options,
    });
  return { directory, start, pending: () => start().pending.map(({ file }) => file) };
}

test('a run continues after the files that have passed', async (t) => {
  const { start, pending } = await runs(t);
  const first = start();
  first.ended(lab, [...PASSED, { ...CASE, outcome: 'skipped', reason: kernelLacks('IPVS') }]);
  assert.deepEqual(pending(), [UNIT_TEST]);
  assert.equal(first.summary(), 'Files: 1 passed now, 0 passed earlier on this code, 1 remaining');

  const second = start();
  second.ended(unit, PASSED);
  assert.match(second.summary(), /1 passed now, 1 passed earlier on this code, 0 remaining/);
  assert.deepEqual(pending(), []);
});

test('a file that failed, was cut short or ran in part is not recorded', async (t) => {
  const { start, pending } = await runs(t);
  const cases: Result[][] = [
    [{ ...CASE, outcome: 'failed' }, FILE],
    [CASE, { ...FILE, outcome: 'failed' }],
    [CASE],
    // Node.js reports a file without tests as one test.
    [{ ...FILE, kind: 'test' }, FILE],
    [...PASSED, { ...CASE, kind: 'suite', outcome: 'skipped', reason: 'needs root' }],
  ];
  for (const results of cases) {
    start().ended(lab, results);
    assert.deepEqual(pending(), [LAB_TEST, UNIT_TEST], JSON.stringify(results));
  }
});

test('nor is one whose sources changed meanwhile', async (t) => {
  const { start, pending } = await runs(t);
  const run = start({ changedInput: () => 'cluster.sh' });
  run.ended(lab, PASSED);
  assert.match(run.summary(), /cluster\.sh changed during the run\n.* 2 remaining/);
  assert.deepEqual(pending(), [LAB_TEST, UNIT_TEST]);
});

test('a rerun that fails withdraws the earlier pass', async (t) => {
  const { start, pending } = await runs(t);
  start().ended(lab, PASSED);
  const rerun = start({ rerun: true });
  assert.deepEqual(rerun.pending, tests);
  rerun.ended(lab, [{ ...FILE, outcome: 'failed' }]);
  assert.deepEqual(pending(), [LAB_TEST, UNIT_TEST]);
});

test('a damaged entry is ignored and replaced, and an old one expires', async (t) => {
  const { directory, start, pending } = await runs(t);
  writeFileSync(join(directory, 'lab'), LAB_TEST.slice(0, 9));
  writeFileSync(join(directory, 'old'), '');
  utimesSync(join(directory, 'old'), 0, 0);
  assert.deepEqual(pending(), [LAB_TEST, UNIT_TEST]);
  start().ended(lab, PASSED);
  assert.deepEqual(pending(), [UNIT_TEST]);
  assert.deepEqual(readdirSync(directory), ['lab']);
});

test('a record that cannot be written does not end the run', async (t) => {
  const { directory, start } = await runs(t);
  writeFileSync(join(directory, 'file'), '');
  const run = start({ record: new PassRecord(join(directory, 'file/record')) });
  run.ended(lab, PASSED);
  assert.match(run.summary(), /^Not recorded: .*ENOTDIR/);
});
