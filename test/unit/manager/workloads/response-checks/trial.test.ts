import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Baseline, sumOf, Trial } from '../../../../../manager/workloads/response-checks/trial.ts';
import { TaskCounts } from '../../../../../netdriver/proxy/responses/task-counts.ts';
import { outcomeOf } from '../../../netdriver/proxy/responses/outcomes.ts';

/** The requests of one sample period, by status. */
type Statuses = Readonly<Record<number, number>>;

const OK: Statuses = { 200: 20 };
const doubt = 'the probe failed';

function countsOf(statuses: Statuses): TaskCounts {
  const counts = new TaskCounts();
  for (const [status, times] of Object.entries(statuses))
    for (let i = 0; i < times; i++) counts.add(outcomeOf({ status: Number(status) }), 't1', 0);
  return counts;
}

/** The failure, or `passed`. */
function verdictOf(
  before: Statuses,
  after: Statuses,
  { doubt = '', hasOldTask = true, isOldNode = false } = {},
): string {
  const unreported = isOldNode && { served: undefined, badRequests: undefined };
  const reported = (statuses: Statuses) =>
    sumOf(
      countsOf(statuses)
        .take()
        .tasks.map((task) => ({ ...task, ...unreported })),
    );
  const baseline = new Baseline();
  baseline.add(reported(before));
  const trial = new Trial(baseline, { outageMs: 120_000, timeoutMs: 30_000, doubt });
  const hasControl = hasOldTask && countsOf(after).isTroubled(new Set(['t1']));
  for (let atMs = 2_000; atMs <= 120_000; atMs += 2_000) {
    trial.add('n1', { stable: reported(hasControl ? before : {}), canary: reported(after) }, atMs);
    const verdict = trial.judge(atMs);
    if (verdict.kind === 'failed') return verdict.failure;
    if (verdict.kind === 'passed') return verdict.kind;
  }
  return 'pending';
}

test('only 2xx and 3xx overrule the probe, and not amid new 400s', () => {
  for (const status of [200, 302])
    assert.equal(verdictOf(OK, { [status]: 20 }, { doubt }), 'passed');
  for (const status of [401, 403, 405, 429])
    assert.equal(verdictOf(OK, { [status]: 20 }, { doubt }), doubt);
  const mixed = { 200: 12, 400: 8 };
  assert.equal(verdictOf(OK, mixed, { doubt }), doubt);
  assert.equal(verdictOf(mixed, mixed, { doubt }), 'passed');
});

test('the clients of a 0.4.0 entry node still overrule the probe', () => {
  assert.equal(verdictOf(OK, OK, { doubt, isOldNode: true }), 'passed');
  assert.match(verdictOf(OK, { 404: 20 }, { doubt, isOldNode: true }), /answered 404 to/);
});

for (const hasOldTask of [true, false]) {
  test(`400 to most requests fails a trial ${hasOldTask ? 'with' : 'without'} an old task`, () => {
    const verdict = (before: Statuses, after: Statuses) => verdictOf(before, after, { hasOldTask });
    assert.match(verdict(OK, { 400: 20 }), /answered 400 to (\d+) of \1 .* old one to 0 of/);
    assert.match(verdict(OK, { 200: 3, 301: 2, 400: 15 }), /answered 400 to .*\(75%\)/);
    assert.match(verdict(OK, { 400: 8, 404: 12 }), /answered 400 or 404 to .*\(100%\)/);
    assert.equal(verdict({ 200: 5, 400: 15 }, { 200: 5, 400: 15 }), 'passed');
  });
}

test('a quiet site fails a task that serves none of the requests that the old one serves', () => {
  const [ok, bad, none] = [{ 200: 1 }, { 500: 1 }, {}].map((one) =>
    sumOf(countsOf(one as Statuses).take().tasks),
  );
  const trial = new Trial(new Baseline(), { outageMs: 120_000, timeoutMs: 30_000, doubt: '' });
  for (let period = 1; period <= 14; period++)
    trial.add(
      'n1',
      period % 2 ? { stable: none!, canary: bad! } : { stable: ok!, canary: none! },
      2_000 * period,
    );
  assert.equal(trial.judge(30_000).kind, 'failed');
});
