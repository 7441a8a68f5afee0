import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ROUTE_LIMITS } from '../../../../common/limits/routes.ts';
import { workersToEvict } from '../../../../netdriver/proxy/eviction.ts';

/** The active requests of the evicted workers. Each has 10 bytes, and the newest is idle. */
function evicted(count: number, availableBytes: number): number[] {
  const workers = Array.from({ length: count }, (_, index) => ({
    activeRequests: count - 1 - index,
    memoryBytes: 10,
  }));
  return workersToEvict(workers, availableBytes).map(({ activeRequests }) => activeRequests);
}

test('old workers are evicted, least busy first, when they use more memory than is available', () => {
  assert.deepEqual(evicted(100, 1000), []);
  assert.deepEqual(evicted(100, 960), [0, 1]);
});

test('the number of old workers has a floor and a limit, whatever their memory', () => {
  assert.deepEqual(evicted(17, 0), [0]);
  assert.deepEqual(evicted(ROUTE_LIMITS.oldWorkers.max + 1, 1e9), [0]);
});
