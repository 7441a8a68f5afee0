import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { ServiceObject, TaskObject } from '../../common/docker/api-types.ts';
import { verifyPeriodMs } from '../../swarmctl/service/verify-period.ts';
import { service, spec, task } from './service-fixture.ts';

const at = (seconds: number) => new Date(seconds * 1_000).toISOString();
const CHANGED_AT = 100;

const running = (since: number, status: object = {}) => ({
  ...task('a', 1, 'running', status),
  UpdatedAt: at(since),
});
const READY = running(CHANGED_AT + 1, { ContainerStatus: { Ready: true } });
const STARTED = running(CHANGED_AT + 1);

function period(tasks: readonly object[], more: object = {}): number {
  const changed = { ...service, UpdatedAt: at(CHANGED_AT), ...more };
  return verifyPeriodMs(changed as unknown as ServiceObject, tasks as TaskObject[]);
}

test('the period is short only if every new task has shown readiness', () => {
  assert.equal(period([READY, READY]), 2_000);
  assert.equal(period([READY, STARTED]), 5_000);
});

test('tasks that ran for a monitor period before the change need no readiness', () => {
  assert.equal(period([running(CHANGED_AT - 5), READY]), 2_000);
  assert.equal(period([running(CHANGED_AT - 4), READY]), 5_000);
  assert.equal(period([{ ...STARTED, DesiredState: 'remove' }]), 2_000);
});

test('readiness does not count once a task with the same spec has exited', () => {
  for (const state of ['failed', 'complete', 'rejected']) {
    assert.equal(period([task('b', 1, state), READY]), 5_000);
  }
  assert.equal(period([task('b', 1, 'shutdown'), READY]), 2_000);
});

test('an update or rollback is watched for as long as the managers monitor it', () => {
  for (const State of ['updating', 'rollback_started']) {
    assert.equal(period([READY], { UpdateStatus: { State } }), 5_000);
  }
});

test("the service's own monitor period always applies", () => {
  for (const ms of [200, 5_000, 30_000]) {
    const Spec = { ...spec, UpdateConfig: { Monitor: ms * 1e6 } };
    assert.deepEqual([period([READY], { Spec }), period([STARTED], { Spec })], [ms, ms]);
  }
});
