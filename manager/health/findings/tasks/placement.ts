import type { Advice } from '../../../../common/api/health/remedies.ts';
import { groupBy } from '../../../../common/base/group-by.ts';
import { plural } from '../../../../common/base/text.ts';
import { spacedBinarySize } from '../../../../common/formats/units.ts';
import { advise, sentences } from '../../../../common/remedies/advise.ts';
import type { Values } from '../../../../common/remedies/remedy.ts';
import type { NodeRejection, Service, Task } from '../../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../../model/nodes/node-name.ts';
import { unmatchedAdvice, unmatchedConstraint } from '../../../model/nodes/satisfies.ts';
import { suggestAttribute, unknownAttributes } from '../../../model/nodes/unknown-attributes.ts';
import { raise, replaceConstraint, setTo } from '../../../model/specs/remedy-subject.ts';
import { reservationsIn } from '../../../model/specs/sidecars.ts';
import type { ReadTx } from '../../../store/types.ts';
import { filterContext } from '../../../workloads/scheduler/context.ts';
import type { NodeInfo } from '../../../workloads/scheduler/node-info.ts';
import { explainTask } from '../../../workloads/scheduler/schedule.ts';
import type { Context } from '../context.ts';
import { listOf } from '../describe.ts';

const MIB = 2 ** 20;

/** `step` is the unit in which a lower reservation is suggested. */
const RESOURCES = [
  {
    field: 'nanoCpus',
    name: 'CPU',
    step: 1e7,
    text: (amount: number): string => `${amount / 1e9} CPUs`,
    values: (amount: number): Values => ({ 'cpu-reservation': `${amount / 1e9}` }),
  },
  {
    field: 'memoryBytes',
    name: 'memory',
    step: 8 * MIB,
    text: (amount: number): string => spacedBinarySize(amount),
    values: (amount: number): Values => ({ 'memory-reservation': `${amount / MIB}M` }),
  },
] as const;

interface Shortage {
  /** `not enough memory: …`. */
  readonly text: string;
  /** A reservation with which all waiting tasks fit. */
  readonly values: Values;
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
    advice: 'Scale down, or add a node.',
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
): { summary: string; details: string[] } & Advice {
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
  const values: Values = Object.assign({}, ...shortages.map((one) => one.values));
  const lower =
    service && shortages.length > 0 && advise`If the tasks need less: ${setTo(service, values)}.`;
  return {
    summary: [summary, ...shortages.map(({ text }) => text)].join('; '),
    details,
    ...sentences(
      service && (constraintAdvice(tx, service, task) ?? filterAdvice(service, byFilter)),
      lower,
    ),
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

/** No other remedy helps while a constraint matches no node. */
function constraintAdvice(tx: ReadTx, service: Service, { spec }: Task): Advice | undefined {
  const constraint = unmatchedConstraint(tx.all('node'), spec?.placement?.constraints ?? []);
  if (!constraint) return undefined;
  const [unknown] = unknownAttributes([constraint]);
  if (unknown) {
    const known = suggestAttribute(unknown);
    return advise`Replace ${unknown} with ${known}: ${replaceConstraint(
      service,
      constraint,
      constraint.replace(unknown, () => known),
    )}.`;
  }
  return advise`${unmatchedAdvice(constraint)}. To drop it: ${replaceConstraint(service, constraint)}.`;
}

function filterAdvice(service: Service, byFilter: readonly NodeRejection[][]): Advice {
  const filters = byFilter.map(([first]) => first?.filter ?? '');
  return sentences(
    ...new Set(filters.map((filter) => FILTERS[filter]?.advice)),
    filters.includes('MaxReplicas') && advise`Or ${raise(service, 'replicas-per-node')}.`,
  );
}

function largestFirst<T>(groups: ReadonlyMap<string, T[]>): T[][] {
  return [...groups.values()].sort((a, b) => b.length - a.length);
}

/** What `nodes` lack for `tasks`, which share a spec. The scheduler names generic resources itself. */
function shortagesOf(tasks: readonly Task[], nodes: readonly NodeInfo[]): Shortage[] {
  return RESOURCES.flatMap(({ field, name, step, text, values }) => {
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
      values: values(Math.floor(most / (tasks.length + 1) / step) * step),
    };
  });
}
