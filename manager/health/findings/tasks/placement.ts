import { groupBy } from '../../../../common/base/group-by.ts';
import { plural } from '../../../../common/base/text.ts';
import { spacedBinarySize } from '../../../../common/formats/units.ts';
import type { NodeRejection, Task } from '../../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { suggestAttribute, unknownAttributes } from '../../../model/nodes/unknown-attributes.ts';
import { reservationsIn } from '../../../model/specs/sidecars.ts';
import { filterContext } from '../../../workloads/scheduler/context.ts';
import type { NodeInfo } from '../../../workloads/scheduler/node-info.ts';
import { explainTask } from '../../../workloads/scheduler/schedule.ts';
import type { Context } from '../context.ts';
import { listOf, serviceRef, updateCommand } from '../describe.ts';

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

interface Shortage {
  /** `not enough memory: …`. */
  readonly text: string;
  /** A reservation with which all waiting tasks fit. */
  readonly flag: string;
}

/** Lines for one filter. Beyond it, nodes that differ only in what was found share a line. */
const LINES_PER_FILTER = 3;

/** By the name of the scheduler's filter. */
const FILTERS: Readonly<Record<string, { label: string; advice: string }>> = {
  VolumeClaim: { label: 'pinned volume', advice: '' },
  Ready: { label: 'node state', advice: 'Bring back or activate an unavailable node.' },
  Resource: {
    label: 'reservation',
    advice: 'Lower the reservation, scale down other services, or add a node.',
  },
  Plugin: { label: 'plugin', advice: 'Use a driver that the nodes have.' },
  Encryption: { label: 'encryption', advice: 'Load the missing kernel module on a node.' },
  Constraint: {
    label: 'constraint',
    advice: 'Change the constraint, or label a node with "swarmctl node update --label-add".',
  },
  Platform: { label: 'platform', advice: "Push the image for the nodes' platform." },
  Routes: { label: 'release', advice: 'Upgrade swarmd on a node.' },
  HostPort: {
    label: 'host port',
    advice:
      'A host-mode port allows one task per node: scale down, add a node or use ingress mode.',
  },
  MaxReplicas: {
    label: 'replicas per node',
    advice: 'Raise --replicas-max-per-node, scale down, or add a node.',
  },
  VolumeHold: {
    label: 'volume hold',
    advice: 'Wait for the move, backup or restore; "swarmctl volume moves" shows moves.',
  },
  Address: {
    label: 'address',
    advice:
      'Use a network with a larger subnet; for the ingress network, run "swarmctl network enlarge ingress".',
  },
  Capacity: { label: 'task limit', advice: 'Scale down, or add a node.' },
};

/**
 * Each node's first failing filter for `tasks`, which share a spec. Tasks of a global service are
 * checked against their own nodes only. The lacking resources are added to `summary`.
 */
export function explainPending(
  context: Context,
  tasks: readonly Task[],
  summary: string,
): { summary: string; details: string[]; advice: string } {
  const { tx, nodes } = context;
  const [task] = tasks;
  if (!task || nodes.size === 0) return { summary, details: [], advice: '' };
  const candidates = task.nodeId
    ? tasks.flatMap(({ nodeId }) => nodes.get(nodeId) ?? [])
    : [...nodes.values()];
  const filters = filterContext((read) => read(tx));
  const { rejections } = explainTask(candidates, task, filters);
  const byFilter = largestFirst(groupBy(rejections, ({ filter }) => filter));
  const details = byFilter.flatMap((group) => filterLines(context, group));
  const full = rejections.filter(({ filter }) => filter === 'Resource');
  const shortages = shortagesOf(
    tasks,
    full.flatMap(({ nodeId }) => nodes.get(nodeId) ?? []),
  );
  const service = tx.get('service', task.serviceId);
  const flags = shortages.map(({ flag }) => flag).join(' ');
  const command =
    service && flags
      ? ` If the tasks need less: ${updateCommand(serviceRef(service).name, flags)}.`
      : '';
  return {
    summary: [summary, ...shortages.map(({ text }) => text)].join('; '),
    details,
    advice: `${adviceFor(task, byFilter)}${command}`,
  };
}

function filterLines({ tx }: Context, rejections: readonly NodeRejection[]): string[] {
  const line = (group: readonly NodeRejection[]) => {
    const { filter = '' } = group[0] ?? {};
    const nodes = listOf(group, ({ nodeId }) => nodeName(tx, nodeId));
    const wanted = distinct(group.map((rejection) => rejection.wanted));
    const found = distinct(group.map(({ had }) => had || 'none'));
    return `${nodes} (${FILTERS[filter]?.label ?? filter}): wanted ${wanted}, found ${found}`;
  };
  const groups = largestFirst(groupBy(rejections, ({ wanted, had }) => `${wanted}\n${had}`));
  if (groups.length <= LINES_PER_FILTER) return groups.map(line);
  const rest = groups.slice(LINES_PER_FILTER - 1).flat();
  return [...groups.slice(0, LINES_PER_FILTER - 1), rest].map(line);
}

function distinct(values: readonly string[]): string {
  const [first = '', ...others] = new Set(values);
  return others.length > 0 ? `${first} or ${plural(others.length, 'other value')}` : first;
}

function adviceFor(task: Task, byFilter: readonly NodeRejection[][]): string {
  const [unknown] = unknownAttributes(task.spec?.placement?.constraints ?? []);
  if (unknown) {
    return `Replace ${unknown} with ${suggestAttribute(unknown)}, using --constraint-rm and --constraint-add of "swarmctl service update".`;
  }
  return byFilter.flatMap(([first]) => FILTERS[first?.filter ?? '']?.advice || []).join(' ');
}

function largestFirst<T>(groups: ReadonlyMap<string, T[]>): T[][] {
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** What `nodes` lack for `tasks`, which share a spec. The scheduler names generic resources itself. */
function shortagesOf(tasks: readonly Task[], nodes: readonly NodeInfo[]): Shortage[] {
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
