import type { NodeReading } from '../../../common/api/health/usage.ts';
import {
  type ContainerUsage,
  type NodeUsage,
  type Rates,
  ratesOf,
} from '../../../common/api/health/usage.ts';
import { naturalCompare } from '../../output/human.ts';
import type { Readings } from './readings.ts';

/** A node, a service, or a container: that of a task, or one that somebody started by hand. */
export interface UsageRow {
  readonly id: string;
  readonly name: string;
  /** Where it is; '' for a service. */
  readonly node: string;
  readonly containers: number;
  /** Undefined for a node that is away. */
  readonly memory: number | undefined;
  /** What it may have; 0 where that is nothing certain. */
  readonly memorySize: number;
  /** Undefined when there was no reading before. */
  readonly rates: Rates | undefined;
  /** Of a node. */
  readonly machine?: NodeUsage | undefined;
  readonly container?: ContainerUsage;
}

export function nodeRows({ now, before }: Readings): UsageRow[] {
  return now.map(({ id, name, usage }) => ({
    ...{ id, name, node: name, machine: usage },
    containers: usage?.containers.length ?? 0,
    memory: usage?.memoryBytes,
    memorySize: usage?.memorySizeBytes ?? 0,
    rates: usage && ratesOf(usage, usageOf(id, before)),
  }));
}

export function taskRows({ now, before }: Readings): UsageRow[] {
  return now.flatMap((node) => {
    const then = new Map(usageOf(node.id, before)?.containers.map((one) => [one.id, one]));
    return (node.usage?.containers ?? []).map((container) => ({
      id: container.task?.id ?? container.id,
      name: nameOf(container),
      node: node.name,
      containers: 1,
      memory: container.memoryBytes,
      memorySize: container.memoryLimitBytes || (node.usage?.memorySizeBytes ?? 0),
      rates: ratesOf(container, then.get(container.id)),
      container,
    }));
  });
}

/** What their tasks use together. */
export function serviceRows(readings: Readings): UsageRow[] {
  const services = new Map<string, UsageRow>();
  for (const { container, memory = 0, rates } of taskRows(readings)) {
    if (!container?.task) continue;
    const { serviceId: id, service: name } = container.task;
    const sum = services.get(id);
    services.set(id, {
      ...{ id, name, node: '', memorySize: 0 },
      containers: (sum?.containers ?? 0) + 1,
      memory: (sum?.memory ?? 0) + memory,
      rates: added(sum?.rates, rates),
    });
  }
  return [...services.values()];
}

export const SORTS = ['cpu', 'memory', 'network', 'disk', 'name'] as const;
export type Sort = (typeof SORTS)[number];

/** The largest first; by name where they are equal, so that rows at rest stay where they are. */
export function sorted(rows: readonly UsageRow[], by: Sort): UsageRow[] {
  const value = ({ memory, rates }: UsageRow): number => {
    if (by === 'memory') return memory ?? -1;
    if (!rates || by === 'name') return by === 'name' ? 0 : -1;
    if (by === 'cpu') return rates.cpu;
    return by === 'network' ? rates.received + rates.sent : rates.read + rates.written;
  };
  return [...rows].sort(
    (a, b) =>
      value(b) - value(a) || naturalCompare(a.name, b.name) || naturalCompare(a.node, b.node),
  );
}

function usageOf(id: string, nodes: readonly NodeReading[]): NodeUsage | undefined {
  return nodes.find((node) => node.id === id)?.usage;
}

function nameOf({ name, task }: ContainerUsage): string {
  if (!task) return name;
  return task.slot === '' ? task.service : `${task.service}.${task.slot}`;
}

function added(a: Rates | undefined, b: Rates | undefined): Rates | undefined {
  if (!a || !b) return a ?? b;
  return {
    cpu: a.cpu + b.cpu,
    received: a.received + b.received,
    sent: a.sent + b.sent,
    read: a.read + b.read,
    written: a.written + b.written,
  };
}
