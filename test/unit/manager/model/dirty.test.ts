import assert from 'node:assert/strict';
import { test } from 'node:test';
import { isDirty } from '../../../../manager/model/services/dirty.ts';
import { Service, Task } from '../../../../proto/gen/swarm/objects.ts';

test('the empty messages that service update adds replace no task', () => {
  const running = Task.fromPartial({ spec: { runtime: { $case: 'container', container: {} } } });
  const isReplaced = (limits: object, dnsConfig: object) => {
    const runtime = { $case: 'container' as const, container: { dnsConfig } };
    const task = { runtime, placement: {}, resources: { limits, reservations: {} } };
    return isDirty(Service.fromPartial({ spec: { task } }), running, undefined);
  };
  assert.equal(isReplaced({}, {}), false);
  assert.equal(isReplaced({ memoryBytes: 1 }, {}), true);
  assert.equal(isReplaced({}, { search: ['example'] }), true);
});
