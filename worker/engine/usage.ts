import type { ContainerUsage, NodeUsage } from '../../common/api/health/usage.ts';
import { type Pacing, TimeSlices } from '../../common/async/time-slices.ts';
import { cgroupUsage } from '../runtime/system/cgroup-stats.ts';
import { readOrEmptySync } from '../runtime/system/optional-files.ts';
import { deviceCounters } from './container/stats.ts';
import { machineUsage, secondsNow } from './machine-usage.ts';
import { sandboxMode } from './record/network-plan.ts';
import { type ContainerRecord, isActive } from './record/record.ts';

export interface UsageInit {
  readonly cgroupVersion: 1 | 2;
  readonly cgroupOf: (record: ContainerRecord) => string;
  readonly stateDir: string;
}

/**
 * One reading of everything. Files of the kernel are in memory: to wait for each costs ten times as much
 * as to read it at once.
 */
export async function readUsage(
  pacing: Pacing,
  records: readonly ContainerRecord[],
  init: UsageInit,
): Promise<NodeUsage> {
  const machine = await machineUsage(readOrEmptySync, init.stateDir);
  const slices = new TimeSlices(pacing, 'usage of containers');
  const containers: ContainerUsage[] = [];
  for (const record of records) {
    if (!isActive(record)) continue;
    // Of each its own: on a busy machine much time may pass between two of them.
    const atSeconds = secondsNow();
    const usage = containerUsage(readOrEmptySync, record, init);
    if (usage) containers.push({ atSeconds, ...usage });
    if (slices.isUsedUp) await slices.next();
  }
  return { ...machine, containers };
}

/** Undefined for one that has ended meanwhile. */
export function containerUsage(
  read: (path: string) => string,
  record: ContainerRecord,
  { cgroupOf, cgroupVersion }: Pick<UsageInit, 'cgroupOf' | 'cgroupVersion'>,
): Omit<ContainerUsage, 'atSeconds'> | undefined {
  const { hostConfig, id, name, state } = record;
  const group = cgroupUsage(read, cgroupOf(record), cgroupVersion);
  if (!group) return undefined;
  // What runs in the network of the host has no counters of its own.
  // A sidecar would count the traffic of its task twice.
  const mode = sandboxMode(hostConfig);
  const hasNetwork = mode === 'container' || (mode === 'joined' && !record.taskId);
  const { lo, ...devices } = deviceCounters(hasNetwork ? read(`/proc/${state.pid}/net/dev`) : '');
  const sum = (key: string) =>
    Object.values(devices).reduce((total, device) => total + (device[key] ?? 0), 0);
  return {
    id,
    name,
    task: taskOf(record),
    ...group,
    memoryLimitBytes: hostConfig.Memory ?? 0,
    receivedBytes: sum('rx_bytes'),
    sentBytes: sum('tx_bytes'),
  };
}

/** Its labels are those that the agent gave it. */
function taskOf({ config, taskId }: ContainerRecord): ContainerUsage['task'] {
  if (taskId === '') return undefined;
  const label = (name: string) => config.Labels?.[`com.docker.swarm.${name}`] ?? '';
  // SERVICE.SLOT.TASK, or SERVICE.NODE.TASK where each node has one.
  const [, slot = ''] = /\.(\d{1,20})\.\w+$/.exec(label('task.name')) ?? [];
  return { id: taskId, slot, serviceId: label('service.id'), service: label('service.name') };
}
