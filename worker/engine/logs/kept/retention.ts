// Decides which kept logs expire.

import { groupBy } from '../../../../common/base/group-by.ts';
import { TASK_LOG_LIMITS } from '../../../../common/limits/task-logs.ts';
import {
  type FsStats,
  hasFreeBlocks,
  hasFreeInodes,
} from '../../../../common/system/storage/free-space.ts';
import type { KeptLog, LogExpiry, LogRetention } from './types.ts';

const MIB = 1024 * 1024;

export const DEFAULT_RETENTION: LogRetention = {
  maxAgeMs: 7 * 24 * 3_600_000,
  nodeBytes: 1024 * MIB,
  serviceBytes: 256 * MIB,
  serviceCount: 1_000,
};

/** Kept logs take at most this share of the disk space that would be free without them. */
const FREE_SHARE = 1 / 10;

export interface Eviction {
  readonly log: KeptLog;
  readonly reason: LogExpiry['reason'];
}

/** The disk space for old logs, which now use `usedBytes`. */
export function logSpaceOn(stats: FsStats, usedBytes: number): number {
  const isFull = !hasFreeBlocks(stats) || !hasFreeInodes(stats);
  return isFull ? 0 : Math.floor((stats.bavail * stats.bsize + usedBytes) * FREE_SHARE);
}

/** The limits on a disk with `stats`, of which kept logs use `usedBytes`. */
export function retentionOn(wanted: LogRetention, stats: FsStats, usedBytes: number): LogRetention {
  const nodeBytes = Math.min(wanted.nodeBytes, logSpaceOn(stats, usedBytes));
  return { ...wanted, nodeBytes, serviceBytes: Math.min(wanted.serviceBytes, nodeBytes) };
}

/** Each pre-start step and one-off job is a service of its own, so those of one parent count as one. */
export function serviceKey({
  parent,
  serviceId,
  stack,
}: Pick<KeptLog, 'parent' | 'serviceId' | 'stack'>): string {
  return parent ? `${stack}/${parent}` : serviceId;
}

/** Over a limit of the node, the service that uses the most gives up its oldest log. */
export function evictions(logs: readonly KeptLog[], limits: LogRetention, now: number): Eviction[] {
  const isOld = ({ keptAt }: KeptLog) => now - keptAt >= limits.maxAgeMs;
  const evicted: Eviction[] = logs.filter(isOld).map((log) => ({ log, reason: 'age' }));
  const rest = logs.filter((log) => !isOld(log)).sort((a, b) => a.createdAt - b.createdAt);
  const services = [...groupBy(rest, serviceKey).values()].map((own) => ({
    logs: [...own],
    bytes: bytesOf(own),
  }));
  type Service = (typeof services)[number];
  let [bytes, count] = [bytesOf(rest), rest.length];
  const evict = (service: Service) => {
    const log = service.logs.shift() as KeptLog;
    service.bytes -= log.bytes;
    bytes -= log.bytes;
    count--;
    evicted.push({ log, reason: 'size' });
  };
  const largest = (use: (service: Service) => number) =>
    services.reduce((a, b) => (use(b) > use(a) ? b : a));
  for (const service of services)
    while (service.bytes > limits.serviceBytes || service.logs.length > limits.serviceCount)
      evict(service);
  while (bytes > limits.nodeBytes) evict(largest((service) => service.bytes));
  while (count > TASK_LOG_LIMITS.containers.max) evict(largest((service) => service.logs.length));
  return evicted;
}

export function bytesOf(logs: readonly KeptLog[]): number {
  return logs.reduce((sum, { bytes }) => sum + bytes, 0);
}

/** `expiries` with one span for each service, the latest ones last. */
export function withEvictions(
  expiries: readonly LogExpiry[],
  evicted: readonly Eviction[],
): LogExpiry[] {
  const byService = new Map(expiries.map((expiry) => [serviceKey(expiry), expiry]));
  for (const { log, reason } of evicted) {
    const { taskId, nodeId, serviceId, serviceName, slot, stack, parent, owner } = log;
    const before = byService.get(serviceKey(log));
    const from = Math.min(log.createdAt, before?.from ?? log.createdAt);
    const until = Math.max(log.exit?.at ?? log.keptAt, before?.until ?? 0);
    const identity = { taskId, nodeId, serviceId, serviceName, slot, stack, parent, owner };
    byService.set(serviceKey(log), { ...identity, from, until, reason });
  }
  const sorted = [...byService.values()].sort((a, b) => a.until - b.until);
  return sorted.slice(-TASK_LOG_LIMITS.expiries.max);
}
