// Marks the findings that share a cause, so that a report about many objects gives each cause once.

import type { FindingKind } from '../../../common/api/health/findings.ts';
import type { Steps } from '../../../common/async/time-slices.ts';
import { Task } from '../../../proto/gen/swarm/objects.ts';
import { isDown, isInvalid } from '../../model/nodes/nodes.ts';
import { satisfies } from '../../model/nodes/satisfies.ts';
import { homeOf } from '../../model/volumes/copies/standby-home.ts';
import { firstTask } from '../../model/volumes/local-volumes.ts';
import type { ReadTx } from '../../store/types.ts';
import { volumeAffinity } from '../../workloads/scheduler/volume-affinity.ts';
import type { Condition } from './condition.ts';

interface Origin {
  /** Equal for the conditions of several services that state the same fact. */
  readonly fact?: string | undefined;
  /** The node that explains the condition if it is down. */
  readonly nodeId?: string | undefined;
}

/** These follow from the loss of their volume's node. */
const NEED_HOME: readonly FindingKind[] = [
  'standby-promotable',
  'standby-overdue',
  'standby-failed',
  'backup-missed',
];

/** Sets `cause` and `isRepeat`. No condition is dropped: clients select those of one object. */
export function* withCauses(tx: ReadTx, conditions: readonly Condition[]): Steps<Condition[]> {
  const causes = new Map<string, number>();
  /** By fact: the first object that states it. */
  const reporters = new Map<string, string>();
  const marked: Condition[] = [];
  for (const condition of conditions) {
    yield;
    const { fact, nodeId } = originOf(tx, condition);
    const key = nodeId && isDown(tx.get('node', nodeId)) ? `node ${nodeId}` : fact;
    if (key && !causes.has(key)) causes.set(key, causes.size + 1);
    if (fact && !reporters.has(fact)) reporters.set(fact, condition.object.id);
    const isRepeat = fact && reporters.get(fact) !== condition.object.id;
    const cause = key && causes.get(key);
    marked.push({ ...condition, ...(cause && { cause }), ...(isRepeat && { isRepeat }) });
  }
  return marked;
}

function originOf(tx: ReadTx, condition: Condition): Origin {
  const { kind, object, about } = condition;
  if (about) {
    const home = NEED_HOME.includes(kind) ? homeOf(tx, about).claim : undefined;
    return { fact: `${kind} ${about}`, nodeId: home?.nodeId };
  }
  if (object.type === 'node') return { nodeId: object.id };
  if (kind === 'no-entry-node' || kind === 'entry-node-failed') return { fact: kind };
  if (kind === 'volume-unavailable') return originOfWait(tx, taskOf(tx, condition));
  if (kind === 'unschedulable' || kind === 'no-eligible-node')
    return { nodeId: onlyEligibleNode(tx, taskOf(tx, condition)) };
  return kind === 'task-state-unknown' ? { nodeId: taskOf(tx, condition)?.nodeId } : {};
}

/** The quoted task, or the next one of a service that has none. */
function taskOf(tx: ReadTx, { object, task }: Condition): Task | undefined {
  if (task) return tx.get('task', task.id);
  const service = tx.get('service', object.id);
  return service && { ...Task.fromPartial({}), ...firstTask(service) };
}

function originOfWait(tx: ReadTx, task: Task | undefined): Origin {
  if (!task) return {};
  const { obstacle, pins } = volumeAffinity(tx, task);
  if (obstacle) return { fact: `obstacle ${obstacle}` };
  // A constraint that excludes the volume's node is the service's own problem.
  const constraints = task.spec?.placement?.constraints ?? [];
  if (!pins[0] || pins.some(({ node }) => node && !satisfies(node, constraints))) return {};
  const { node, nodeId } = pins[0];
  if (!isInvalid(node)) return {};
  return { fact: `pins ${nodeId} ${pins.map(({ volume }) => volume).sort()}`, nodeId };
}

function onlyEligibleNode(tx: ReadTx, task: Task | undefined): string | undefined {
  const constraints = task?.spec?.placement?.constraints ?? [];
  const [first, second] = [...tx.all('node')].filter((node) => satisfies(node, constraints));
  return second ? undefined : first?.id;
}
