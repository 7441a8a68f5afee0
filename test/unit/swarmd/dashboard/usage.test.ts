import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { NodeUsage } from '../../../../common/api/health/usage.ts';
import { usageMessage } from '../../../../swarmd/dashboard/state/usage.ts';

test("a task's usage includes its sidecars'", () => {
  const task = { id: 'task', serviceId: 'web' };
  const containers = [
    { id: 'main', task, memoryBytes: 100 },
    { id: 'sidecar', task, memoryBytes: 5 },
  ];
  const usage = { containers } as unknown as NodeUsage;
  const { tasks } = usageMessage({ nodeId: 'node', at: 0, usage }, { serviceId: 'web' });
  assert.equal(tasks['task']?.memoryBytes, 105);
});
