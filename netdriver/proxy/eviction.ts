import { ROUTE_LIMITS } from '../../common/limits/routes.ts';

/** Kept whatever their memory, which in so few workers is mostly that of their connections. */
const MIN_OLD_WORKERS = 16;

interface OldWorker {
  readonly activeRequests: number;
  readonly memoryBytes: number;
}

/** The old workers to kill, least busy first, until the rest use no more memory than is available. */
export function workersToEvict<T extends OldWorker>(
  workers: readonly T[],
  availableBytes: number,
): T[] {
  if (workers.length <= MIN_OLD_WORKERS) return [];
  let usedBytes = workers.reduce((sum, { memoryBytes }) => sum + memoryBytes, 0);
  const budgetBytes = (usedBytes + availableBytes) / 2;
  const leastBusyFirst = [...workers].sort((a, b) => a.activeRequests - b.activeRequests);
  const evicted: T[] = [];
  for (const worker of leastBusyFirst.slice(0, -MIN_OLD_WORKERS)) {
    if (usedBytes <= budgetBytes && workers.length - evicted.length <= ROUTE_LIMITS.oldWorkers.max)
      break;
    usedBytes -= worker.memoryBytes;
    evicted.push(worker);
  }
  return evicted;
}
