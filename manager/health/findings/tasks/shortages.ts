import { spacedBinarySize } from '../../../../common/formats/units.ts';
import type { Task } from '../../../../proto/gen/swarm/objects.ts';
import { reservationsIn } from '../../../model/specs/sidecars.ts';
import type { NodeInfo } from '../../../workloads/scheduler/node-info.ts';

const MIB = 2 ** 20;

/** `step` is the unit in which a lower reservation is suggested. */
const RESOURCES = [
  {
    field: 'nanoCpus',
    name: 'CPU',
    step: 1e7,
    text: (amount: number): string => `${amount / 1e9} CPUs`,
    flag: (amount: number): string => `--reserve-cpu ${amount / 1e9}`,
  },
  {
    field: 'memoryBytes',
    name: 'memory',
    step: 8 * MIB,
    text: (amount: number): string => spacedBinarySize(amount),
    flag: (amount: number): string => `--reserve-memory ${amount / MIB}M`,
  },
] as const;

export interface Shortage {
  /** `not enough memory: …`. */
  readonly text: string;
  /** A reservation with which all waiting tasks fit. */
  readonly flag: string;
}

/** What `nodes` lack for `tasks`, which share a spec. The scheduler names generic resources itself. */
export function shortagesOf(tasks: readonly Task[], nodes: readonly NodeInfo[]): Shortage[] {
  return RESOURCES.flatMap(({ field, name, step, text, flag }) => {
    const wanted = reservationsIn(tasks[0]?.spec)?.[field] ?? 0;
    const free = nodes
      .map(({ node, reserved }) =>
        Math.max(0, (node.description?.resources?.[field] ?? 0) - reserved[field]),
      )
      .filter((amount) => amount < wanted);
    if (free.length === 0) return [];
    const most = Math.max(...free);
    const where = free.length < nodes.length ? ' on some nodes' : '';
    return {
      text: `not enough ${name}${where}: a task reserves ${text(wanted)}, with at most ${text(most)} free`,
      // One share stays free, for the next update's new task.
      flag: flag(Math.floor(most / (tasks.length + 1) / step) * step),
    };
  });
}
