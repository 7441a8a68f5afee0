import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import type { ServiceSpec } from '../../../common/api/docker/objects.ts';
import { FakeEngine, type Reply, type Route } from './fake-engine.ts';
import { FakeTerminal, run } from './run.ts';
import { spec, task } from './service-fixture.ts';

const UPDATE = 'POST /services/svc1/update';
const Labels = { 'swarm.autoscale': 'min=1,max=9', 'swarm.canary': 'steps=10' };
const Spec = { ...spec, Labels, UpdateConfig: { Monitor: 0 } };
const web = { ID: 'svc1', Version: { Index: 7 }, Spec, AutoscaleStatus: { Min: 1, Max: 9 } };
const Stable = { Tasks: 2, Restarts: 0, Requests: 900, Errors: 0, MedianMs: 4, P95Ms: 9 };
const Canary = { ...Stable, Tasks: 1, Requests: 100, Errors: 20 };
const comparison = { Share: 10, DurationMs: 12_000, Stable, Canary, Reason: 'cause' };
const FIGURES = /old +2 +900 +0 +4ms +9ms +0\n +new +1 +100 +20 \(20%\)/;
let engine: FakeEngine;

before(async () => {
  engine = await FakeEngine.start();
});
after(() => engine.stop());

const swarmctl = (line: string, terminal?: FakeTerminal) =>
  run(engine, `service ${line}`.split(' '), { terminal });
const inTurn = (replies: Reply[]) => () =>
  (replies.length > 1 ? replies.shift() : replies[0]) ?? {};

function canary(Phase: string, State: string, Verdict?: string, Share = 10): Reply {
  const Results = Verdict ? [{ ...comparison, Verdict, Share }] : [];
  const CanaryStatus = {
    ID: 'c1',
    Phase,
    Step: 0,
    Share: 10,
    Steps: [10],
    IntervalMs: 30_000,
    Results,
    Message: Phase,
  };
  return { json: { ...web, CanaryStatus, UpdateStatus: { State } } };
}

function serve(polls: Reply[], more: Record<string, Route> = {}): void {
  engine.serve({
    'GET /info': { json: { Swarm: { NodeFeatureLevel: 3 } } },
    'GET /services/web': { json: web },
    'GET /services/svc1': inTurn(polls),
    'GET /services/svc1/metrics': { json: { Comparison: comparison } },
    'GET /tasks': { json: [task('a', 1, 'running')] },
    'GET /nodes': { json: [{ ID: 'n1', Spec: {}, Status: { State: 'ready' } }] },
    [UPDATE]: { json: {} },
    ...more,
  });
}

test('"none" removes a policy, and an empty flag or an older daemon is refused', async () => {
  serve([], { 'GET /info': { json: {} } });
  assert.match((await swarmctl('update --canary= web')).stderr, /--canary is empty/);
  assert.match((await swarmctl('update --canary manual web')).stderr, /does not support/);
  await swarmctl('update -d --canary none --autoscale none --replicas 3 web');
  assert.deepEqual((engine.sent(UPDATE) as ServiceSpec).Labels, {});
});

test('a fixed count for an autoscaled service is refused, even the current one', async () => {
  serve([]);
  for (const line of ['scale web=2', 'update --replicas 2 web'])
    assert.match((await swarmctl(line)).stderr, /--autoscale none --replicas 2 web/);
});

test('a version conflict is retried only if no other spec was written', async () => {
  const conflict = {
    status: 500,
    json: { message: 'update out of sequence', code: 'SWM_OUT_OF_SEQUENCE' },
  };
  for (const [change, code] of [
    [{ Mode: { Replicated: { Replicas: 5 } } }, 0],
    [{ Labels: {} }, 1],
  ] as const) {
    serve([{ json: { ...web, Version: { Index: 8 }, Spec: { ...Spec, ...change } } }], {
      [UPDATE]: ({ query }) => (query['version'] === '8' ? { json: {} } : conflict),
    });
    assert.equal((await swarmctl('rollback -d web')).code, code);
  }
});

test('a wait shows live figures, survives a failover, and fails with the last figures', async () => {
  serve([
    canary('measuring', 'updating'),
    { status: 503, json: {} },
    canary('failed', 'rollback_completed', 'failed'),
  ]);
  const { code, stdout, stderr } = await swarmctl('update --force web', new FakeTerminal());
  assert.equal(code, 1);
  assert.match(stdout, /measuring step 1 of 1 \(10%\), 12s of 30s/);
  assert.match(stdout, /Ctrl-C detaches.*service rollback web/);
  assert.match(stderr, /rolled back\ncanary of web: step 1 of 1 \(10%\) failed: cause/);
  for (const text of [stdout, stderr]) assert.match(text, FIGURES);
});

test('an earlier failure and a missing autoscaled task do not fail a wait', async () => {
  const earlier = canary('failed', 'completed', 'failed');
  serve([earlier], { 'GET /services/web': earlier });
  assert.equal((await swarmctl('update web')).code, 0);
});

test('a cancelled canary fails the command', async () => {
  serve([canary('cancelled', 'rollback_started')]);
  assert.match((await swarmctl('update --force web')).stderr, /did not complete/);
});

test('a verdict by health is reported even when quiet', async () => {
  serve([canary('promoted', 'completed', 'passed_by_health')]);
  const { code, stderr } = await swarmctl('update -q --force web');
  assert.equal(code, 0);
  assert.match(stderr, /^WARNING: .*by health only/);
});

test('a manual canary ends the wait with the next commands', async () => {
  serve([canary('awaiting_promotion', 'updating', 'passed')]);
  const { code, stdout } = await swarmctl('update --force web');
  assert.equal(code, 0);
  assert.match(stdout, /service promote web\n.*service rollback web\n$/);
  assert.match((await swarmctl('update -q --force web')).stderr, /WARNING: .*awaiting promotion/);
});

test('a canary that fails while starting names its step, and where its logs are', async () => {
  serve([canary('failed', 'rollback_completed', 'failed', 0)]);
  const { stderr } = await swarmctl('update --force web');
  assert.match(stderr, /step 1 of 1 \(10%\) failed.*log lines, run "swarmctl why web"/s);
});

test('guessed commands name the real ones', async () => {
  for (const line of ['stack promote', 'service autoscale', 'service abort'])
    assert.match((await run(engine, line.split(' '))).stderr, /\(.*"swarmctl service \w+/);
});
