import assert from 'node:assert/strict';
import { test } from 'node:test';
import {
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../../proto/gen/swarm/canary.ts';
import { Service } from '../../../../proto/gen/swarm/objects.ts';
import { servicePolicyEvents } from '../../../../swarmd/api/events/service-policy-events.ts';

const told = (old: Service, service: Service, ...keys: string[]) =>
  servicePolicyEvents(old, service, 0).map(({ attributes }) =>
    keys.flatMap((key) => attributes[key] ?? []).join(' '),
  );

test('each scale decision is one event, also when the oldest is dropped', () => {
  const scaled = (...counts: number[]) => {
    const demands = [{ metric: 'cpu', value: 140.123, target: 70 }];
    const decisions = counts.map((to) => ({ at: new Date(to), to, demands }));
    return Service.fromPartial({ spec: { autoscale: {} }, autoscaleStatus: { decisions } });
  };
  assert.deepEqual(told(scaled(1, 2), scaled(2, 4), 'replicas.new', 'cpu'), ['4 140.12']);
  assert.deepEqual(told(scaled(1), scaled(1)), []);
});

test('a canary has an event for each verdict and phase, and for its replacement', () => {
  const canary = (id: string, step: number) => {
    const results = Array.from({ length: step }, () => ({
      verdict: Verdict.PASSED,
      canary: { requests: 90 },
    }));
    return Service.fromPartial({
      canaryStatus: { id, step, results, phase: Phase.STARTING, policy: { steps: [1, 10, 50] } },
    });
  };
  const keys = ['canary.id', 'step', 'phase', 'verdict', 'requests.new'];
  assert.deepEqual(told(canary('a', 1), canary('a', 2), ...keys), [
    'a 2 passed 90',
    'a 3 starting',
  ]);
  assert.deepEqual(told(canary('a', 1), canary('b', 0), ...keys), [
    'a 2 cancelled',
    'b 1 starting',
  ]);
  assert.deepEqual(told(canary('a', 1), canary('a', 1)), []);
});
