import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  StepAnalysis,
  type StepInit,
} from '../../../../../../manager/workloads/canary/analysis/step-analysis.ts';
import {
  type CanaryComparison,
  CanaryComparison_Verdict as Verdict,
} from '../../../../../../proto/gen/swarm/canary.ts';
import { TrafficSample } from '../../../../../../proto/gen/swarm/samples.ts';
import { seededRandom } from '../../../../../support/seeded-random.ts';
import { FAILING, GOOD, isFailed, runReleases, SLOW } from './releases.ts';
import { type Request, type Response, runStep, STEP } from './traffic-model.ts';

type Version = (request: Request, dice: number) => Response | undefined;

const takes =
  (ms: number): Version =>
  () => ({ ms });
const fails =
  (rate: number): Version =>
  (_, dice) => ({ ms: 20, isError: dice < rate });
const failsBetween =
  (fromMs: number, toMs: number): Version =>
  ({ atMs }) => ({ ms: 20, isError: atMs >= fromMs && atMs < toMs });
const misses =
  (rate: number): Version =>
  (_, dice) => ({ ms: 20, isNotFound: dice < rate });
const rejects =
  (rate: number): Version =>
  (_, dice) => ({ ms: 20, isBadRequest: dice < rate });
const hangs: Version = () => undefined;
const fine = takes(20);

function judge(
  stable: Version,
  canary: Version,
  {
    rps = 200,
    oldNodes = 0,
    ...init
  }: Partial<StepInit> & { rps?: number; oldNodes?: number } = {},
) {
  const random = seededRandom(1);
  const respond = (request: Request) =>
    (request.isCanary ? canary : stable)(request, random.float());
  return runStep(random, { rps, nodes: 2, oldNodes, respond }, init);
}

function assertVerdict(comparison: CanaryComparison, verdict: Verdict, reason = /./): void {
  assert.equal(Verdict[comparison.verdict], Verdict[verdict], comparison.reason);
  assert.match(comparison.reason, reason);
}

const PASSES: readonly [string, Version, Version][] = [
  ['1 ms against 2 ms', takes(1), takes(2)],
  ['a slower node', takes(23), takes(40)],
  ['a warm-up of 10 s', fine, ({ atMs }) => ({ ms: atMs < 10_000 ? 900 : 20 })],
  ['nearly twice the latency', takes(65), takes(127)],
  ['a scanner', misses(0.8), misses(0.8)],
  ['requests for old assets', fine, misses(0.6)],
  ["an API's ordinary 400s", rejects(0.7), rejects(0.7)],
  ['stricter validation', rejects(0.05), rejects(0.3)],
  ['400 instead of 404 for a scanner', misses(0.8), rejects(0.8)],
  ['400 instead of 500 for malformed requests', fails(0.7), rejects(0.7)],
  ['a shared outage', failsBetween(0, 30_000), failsBetween(0, 30_000)],
  ['a blip of the new task', fine, failsBetween(30_000, 32_000)],
  ['a fix of fast errors', () => ({ ms: 1, isError: true }), takes(80)],
];
for (const [title, stable, canary] of PASSES) {
  test(`${title} passes`, () => assertVerdict(judge(stable, canary), Verdict.PASSED));
}

const FAILURES: readonly [string, Version, Version, withinMs: number, RegExp][] = [
  [
    'only errors',
    fine,
    fails(1),
    4000,
    /new version failed (\d+) of \1 requests \(100%\), the old one 0 of/,
  ],
  ['20 % of errors', fails(0.01), fails(0.2), 10_000, /failed/],
  ['3 % of errors', fine, fails(0.03), 60_000, /failed/],
  [
    '2 ms against 10 ms',
    takes(2),
    takes(10),
    16_000,
    /100% of its requests took at least 10 ms, against 0%/,
  ],
  [
    'a much worse tail',
    fine,
    (_, dice) => ({ ms: dice < 0.06 ? 2000 : 20 }),
    60_000,
    /at least 1920 ms/,
  ],
  ['60 ms against 150 ms', takes(60), takes(150), 16_000, /slower/],
  ['70 ms against 180 ms', takes(70), takes(180), 16_000, /median latency 1[78]\d ms against 6\d/],
  ['only 404', misses(0.7), misses(1), 12_000, /answered 404 to (\d+) of \1 requests/],
  ['only 400', fine, rejects(1), 12_000, /answered 400 to (\d+) of \1 requests.* old one to 0 of/],
  ['400 apart from static files', misses(0.1), rejects(0.75), 12_000, /answered 400 to/],
  ['no response', fine, hangs, 10_000, /answered no request for 10s/],
];
for (const [title, stable, canary, withinMs, reason] of FAILURES) {
  test(`${title} fails within ${withinMs / 1000} s, and in a short step`, () => {
    const comparison = judge(stable, canary);
    assertVerdict(comparison, Verdict.FAILED, reason);
    assert.ok(comparison.durationMs <= withinMs, `${comparison.durationMs}`);
    assertVerdict(judge(stable, canary, { intervalMs: 5000, rps: 1000 }), Verdict.FAILED);
  });
}

test('entry nodes of 0.3.0 are judged by their wider buckets', () => {
  for (const oldNodes of [1, 2]) {
    assertVerdict(judge(takes(60), takes(150), { oldNodes }), Verdict.FAILED, /slower/);
    assertVerdict(judge(takes(95), takes(130), { oldNodes }), Verdict.PASSED);
  }
});

test('three unlucky requests never condemn, even if the new version got no others', () => {
  const analysis = new StepAnalysis({ ...STEP, share: 1, isSticky: true });
  const stable = { requests: 1000, latency: [1000] };
  const canary = { requests: 1, errors: 1, latency: [...Array(20).fill(0), 1] };
  for (const atMs of [10_000, 30_000, 50_000]) {
    analysis.add('n1', TrafficSample.fromPartial({ canaryId: 'c1', stable, canary }), atMs);
  }
  assertVerdict(finish(analysis), Verdict.PASSED_BY_HEALTH);
});

test("a broken entry node with most of the new version's requests does not condemn it", () => {
  const analysis = new StepAnalysis(STEP);
  const broken = { stable: { requests: 20, errors: 20 }, canary: { requests: 50, errors: 50 } };
  const working = { stable: { requests: 900 }, canary: { requests: 40 } };
  for (let atMs = 0; atMs < STEP.intervalMs; atMs += 2000) {
    analysis.add('n1', TrafficSample.fromPartial({ canaryId: 'c1', ...broken }), atMs);
    analysis.add('n2', TrafficSample.fromPartial({ canaryId: 'c1', ...working }), atMs);
  }
  assertVerdict(finish(analysis), Verdict.PASSED_BY_HEALTH, /inconclusive/);
});

test('a release that turns bad late in a long step is stopped soon', () => {
  const comparison = judge(fine, failsBetween(700_000, Infinity), {
    intervalMs: 3_600_000,
    rps: 50,
  });
  assertVerdict(comparison, Verdict.FAILED);
  assert.ok(comparison.durationMs <= 716_000, `${comparison.durationMs}`);
});

test('a step that was not measured says why', () => {
  const cases: [CanaryComparison, RegExp][] = [
    [judge(fine, fine, { rps: 1 }), /too little traffic/],
    [judge(fine, hangs, { isSticky: true }), /0 requests to the new version/],
    [
      judge(fine, fails(1), { isSticky: true, canaryId: 'another' }),
      /0 requests to the new version/,
    ],
    [judge(fails(0.95), fails(0.95)), /both versions failed/],
    [judge(fine, fine, { rps: 0, hasRoutes: false }), /no routes/],
    [judge(fine, fine, { share: 0 }), /share of 0%/],
    [judge(fine, fine, { share: 100 }), /share of 100%/],
  ];
  for (const [comparison, reason] of cases)
    assertVerdict(comparison, Verdict.PASSED_BY_HEALTH, reason);
});

test('at 100 % lasting errors are compared with the previous step', () => {
  const after = (version: Version, share: number) => ({
    share: 100,
    previous: judge(version, version, { share }),
  });
  assertVerdict(judge(fine, fails(0.2), after(fine, 0)), Verdict.FAILED, /in the previous step/);
  assertVerdict(judge(fine, fails(0.2), after(fine, 50)), Verdict.FAILED);
  assertVerdict(judge(fine, fails(0.2), { share: 100, intervalMs: 5000 }), Verdict.FAILED);
  assertVerdict(judge(fine, fails(0.2), after(fails(0.2), 0)), Verdict.PASSED_BY_HEALTH);
  assertVerdict(judge(fine, failsBetween(5000, 20_000), after(fine, 50)), Verdict.PASSED_BY_HEALTH);
});

test('requests that hang fail a step or keep it open, unless both versions have them', () => {
  const after20s = (
    counts: (seconds: number) => Parameters<typeof TrafficSample.fromPartial>[0],
  ) => {
    const analysis = new StepAnalysis({ ...STEP, isSticky: true });
    for (let atMs = 2000; atMs <= 20_000; atMs += 2000) {
      analysis.add(
        'n1',
        TrafficSample.fromPartial({ canaryId: 'c1', ...counts(atMs / 1000) }),
        atMs,
      );
      finish(analysis, atMs);
    }
    return finish(analysis, 20_000);
  };
  assertVerdict(
    after20s(() => ({ canary: { waiting: 8 } })),
    Verdict.FAILED,
    /8 requests unanswered/,
  );
  assertVerdict(
    after20s(() => ({ canary: { waiting: 3 } })),
    Verdict.PENDING,
    /to answer 3 requests/,
  );
  const leaking = (seconds: number) => ({ requests: 20, waiting: 2 * seconds });
  assertVerdict(
    after20s((s) => ({ stable: { requests: 200 }, canary: leaking(s) })),
    Verdict.FAILED,
  );
  assertVerdict(
    after20s((s) => ({ stable: leaking(s), canary: leaking(s) })),
    Verdict.PASSED,
  );
});

test('requests from before the split are not missing from the new version', () => {
  const analysis = new StepAnalysis(STEP);
  analysis.add('n1', TrafficSample.fromPartial({ stable: { requests: 500 } }), 1900);
  assertVerdict(finish(analysis), Verdict.PASSED_BY_HEALTH, /too little traffic/);
});

test('restarts are compared per task', () => {
  const withRestarts = (stable: number, canary: number, isComplete: boolean) =>
    new StepAnalysis(STEP).compare({
      elapsedMs: 1000,
      isComplete,
      stable: { tasks: 4, restarts: stable },
      canary: { tasks: 1, restarts: canary },
    });
  assertVerdict(withRestarts(0, 1, true), Verdict.PASSED_BY_HEALTH);
  assertVerdict(withRestarts(12, 4, true), Verdict.PASSED_BY_HEALTH);
  assertVerdict(withRestarts(0, 2, false), Verdict.PENDING, /^$/);
  assertVerdict(withRestarts(0, 2, true), Verdict.FAILED);
  assertVerdict(
    withRestarts(1, 3, false),
    Verdict.FAILED,
    /3 restarts in 1 task, the old one 1 restart in 4 tasks/,
  );
});

// canary-statistics.long.test.ts measures the rates.
test('good releases pass and bad ones fail amid incidents', () => {
  const good = [1, 10, 100].flatMap((rps) => runReleases(GOOD, rps, 10));
  assert.ok(good.filter(isFailed).length <= 1);
  for (const release of [FAILING, SLOW]) assert.ok(runReleases(release, 100, 10).every(isFailed));
});

function finish(analysis: StepAnalysis, elapsedMs = STEP.intervalMs): CanaryComparison {
  const healthy = { tasks: 1, restarts: 0 };
  return analysis.compare({ elapsedMs, isComplete: true, stable: healthy, canary: healthy });
}

test('errors fail a step in which the old version has no requests', () => {
  const tasks = { tasks: 1, restarts: 0 };
  for (const share of [0, 10]) {
    const analysis = new StepAnalysis({
      canaryId: 'c',
      share,
      intervalMs: 10_000,
      hasRoutes: true,
      isSticky: false,
    });
    const sample = TrafficSample.fromPartial({
      canaryId: 'c',
      canary: { requests: 50, errors: 50 },
    });
    for (let ms = 2000; ms <= 10_000; ms += 2000) analysis.add('n1', sample, ms);
    const progress = { elapsedMs: 10_000, isComplete: true, stable: tasks, canary: tasks };
    assert.match(analysis.compare(progress).reason, /failed 250 of 250/);
  }
});
