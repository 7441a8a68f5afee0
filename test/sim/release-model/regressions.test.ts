// Seeds and shrunk failures of the model test of releases. It needs the real event loop, so it shares no process with the other suites.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import { PROGRESS_DEADLINE_MS } from '../../../manager/model/services/update-config.ts';
import { seedRange, testSeeds } from '../batch/test-seeds.ts';
import { REGRESSION_SEEDS } from '../regression-seeds.ts';
import { simulate } from './simulate.ts';
import type { Setup, Step } from './steps.ts';

const SETUP: Setup = {
  image: 'good:0',
  replicas: 1,
  order: 'stop-first',
  parallelism: 1,
  failureAction: 'pause',
};

function scenario(title: string, setup: Partial<Setup>, steps: readonly Step[]): void {
  test(title, async () => {
    const { failure, virtualMs } = await simulate({
      seed: 1,
      setup: { ...SETUP, ...setup },
      steps,
    });
    assert.ifError(failure);
    assert.ok(virtualMs < PROGRESS_DEADLINE_MS, 'only the progress deadline ended an update');
  });
}

scenario('a rollback passes over a rejected release with a new port', { order: 'start-first' }, [
  { kind: 'update', image: 'error:1', published: 8001 },
  { kind: 'update', image: 'good:2' },
  { kind: 'rollback' },
]);

scenario('a stack rolls back to a release without a page at /', { image: 'api:0' }, [
  { kind: 'deploy', image: 'good:1' },
  { kind: 'stack-rollback' },
]);

scenario('no task is held once the old ones have stopped', { replicas: 2, parallelism: 2 }, [
  { kind: 'update', image: 'api:1' },
]);

scenario('a migration may take the listen timeout', { hasVolume: true }, [
  { kind: 'update', image: 'migrating:1' },
]);

scenario('settings do not restart a rejected release that serves', {}, [
  { kind: 'update', image: 'api:1' },
  { kind: 'label' },
  { kind: 'scale', replicas: 2 },
]);

scenario('a new slot of a paused service runs the accepted release', { order: 'start-first' }, [
  { kind: 'update', image: 'error:1' },
  { kind: 'scale', replicas: 2 },
]);

scenario('no automatic rollback goes behind a release that replaced every task', {}, [
  { kind: 'update', image: 'error:1' },
  { kind: 'deploy', image: 'crash:2', rollsBackOnFailure: true },
  { kind: 'failure-action', action: 'rollback' },
  { kind: 'update', image: 'crash:3' },
]);

scenario('a wrong target that was set without tasks is rolled back', {}, [
  { kind: 'scale', replicas: 0 },
  { kind: 'update', protocol: 'https' },
  { kind: 'scale', replicas: 1 },
]);

scenario('a canary gets no requests while it starts', { canary: 'automatic', hasVisitors: true }, [
  { kind: 'update', image: 'migrating:1' },
]);

scenario('a retry has the listen timeout again', { replicas: 2 }, [
  { kind: 'update', image: 'not-listening:1' },
  { kind: 'update' },
]);

scenario('a new slot of a paused service gets the accepted target', { order: 'start-first' }, [
  { kind: 'label' },
  { kind: 'update', image: 'good:1', protocol: 'https' },
  { kind: 'scale', replicas: 2 },
]);

scenario('a rejected target excuses no later release', {}, [
  { kind: 'update', protocol: 'https', forces: true },
  { kind: 'update', image: 'error:1' },
]);

scenario(
  'an update that tolerates failures ends without a task history',
  { replicas: 2, order: 'start-first', failureAction: 'continue' },
  [{ kind: 'reap' }, { kind: 'update', image: 'unavailable:1' }],
);

scenario('a target that changes in mid-canary is checked', { canary: 'manual' }, [
  { kind: 'deploy', image: 'good:1', delayMs: 700 },
  { kind: 'deploy', protocol: 'https', delayMs: 0 },
  { kind: 'promote' },
]);

scenario('the release that a rollback is leaving excuses no other', { replicas: 3 }, [
  { kind: 'deploy', image: 'error:1', skipsCheck: true },
  { kind: 'rollback', delayMs: 200 },
  { kind: 'deploy', image: 'error:2' },
]);

testSeeds('releases', [...seedRange(1, 5), ...REGRESSION_SEEDS.releases]);
