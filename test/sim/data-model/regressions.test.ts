import assert from 'node:assert/strict';
import { test } from 'node:test';
import { deploy, HOME, PREVIOUS, type Scripted, testScenarios } from './regressions.ts';
import { simulate } from './simulate.ts';
import { DB } from './workloads.ts';

testScenarios([1]);

test('a promotion survives a failover, and the old home returns', async () => {
  const script: Scripted[] = [
    deploy([DB]),
    { kind: 'standby', volume: 'app_vol' },
    { kind: 'power-off', host: HOME, delayMs: 20_000 },
    { kind: 'promote', volume: 'app_vol', delayMs: 80 },
    { kind: 'failover', delayMs: 8_000 },
    { kind: 'power-on', host: PREVIOUS },
  ];
  const steps = script.map(({ delayMs = 12_000, ...operation }) => ({ operation, delayMs }));
  const { failure, history } = await simulate({ seed: 1, managers: 1, steps });
  assert.ifError(failure);
  assert.ok(history.includes('promote volume=app_vol; 80 ms'), history.join('\n'));
});
