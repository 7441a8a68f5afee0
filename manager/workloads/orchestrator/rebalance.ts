import type { Steps } from '../../../common/async/time-slices.ts';
import { append } from '../../../common/base/group-by.ts';
import type { RebalanceMove, SkippedService } from '../../../proto/gen/swarm/control.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { GenericResource } from '../../../proto/gen/swarm/types.ts';
import { isActive } from '../../model/nodes/nodes.ts';
import { isUpdating } from '../../model/releases/facts.ts';
import { isDirty } from '../../model/services/dirty.ts';
import { asReplacement, canStartFirst, hasLocalData } from '../../model/services/mobility.ts';
import { moveIn } from '../../model/services/slots.ts';
import { isRunnable, isRunning, occupies } from '../../model/tasks/tasks.ts';
import { filterContext } from '../scheduler/context.ts';
import type { FilterContext } from '../scheduler/filters/filter.ts';
import type { NodeInfo } from '../scheduler/node-info.ts';
import { schedule } from '../scheduler/schedule.ts';
import { loadNodes, type View } from './placement.ts';
import { Spread } from './spread.ts';

export interface RebalanceInit {
  /** Replicated services. Moves that were planned for them earlier and have not begun are ignored. */
  readonly services: readonly Service[];
  readonly maxMoves: number;
  /** Nodes that get no tasks. */
  readonly excludedNodeIds: ReadonlySet<string>;
}

export interface RebalancePlan {
  readonly moves: readonly RebalanceMove[];
  readonly skipped: readonly SkippedService[];
  /** The tasks of the services that have a move of an earlier plan, not yet begun. */
  readonly superseded: readonly Task[];
}

/** A task that may move, and where the plan has it so far. */
interface Movable {
  readonly task: Task;
  readonly startsFirst: boolean;
  generic: readonly GenericResource[];
}

interface Subject {
  readonly spread: Spread;
  /** The last task of a node moves first. */
  readonly movable: Map<NodeInfo, Movable[]>;
}

/**
 * Takes one task at a time off its node and asks the scheduler where it would put it. The move is kept
 * if it lowers the service's imbalance or, leaving that equal, the sum of the nodes' squared task
 * counts. Both are bounded below, so the plan ends, and a plan made on its outcome is empty.
 */
export function* planRebalance(view: View, init: RebalanceInit): Steps<RebalancePlan> {
  const nodes = new Map((yield* loadNodes(view)).map((info) => [info.node.id, info]));
  const jobs = yield* countJobs(view, nodes.keys());
  const superseded = yield* applyEarlierPlans(view, nodes, init.services);
  const skipped: SkippedService[] = [];
  const subjects: Subject[] = [];
  for (const service of init.services) {
    const { subject, reason } = yield* subjectOf(view, nodes, service);
    if (reason) skipped.push({ serviceId: service.id, reason });
    if (subject) subjects.push(subject);
  }
  const targets = [...nodes.values()].filter(({ node }) => !init.excludedNodeIds.has(node.id));
  const planner = new Planner(targets, filterContext(view), jobs);
  // The services' own spread comes first, in case `maxMoves` cuts the plan short.
  for (const evensNodes of [false, true]) {
    for (let hasMoved = true; hasMoved; ) {
      hasMoved = false;
      for (const subject of subjects) {
        while (
          planner.moves.size < init.maxMoves &&
          (yield* planner.improve(subject, evensNodes))
        ) {
          hasMoved = true;
        }
      }
    }
  }
  return { moves: [...planner.moves.values()], skipped, superseded };
}

/** By node id. Jobs come and go, so they are no reason to move anything. */
function* countJobs(view: View, nodeIds: Iterable<string>): Steps<Map<string, number>> {
  const jobs = new Map<string, number>();
  for (const nodeId of nodeIds) {
    const tasks = view((tx) => tx.find('task', { nodeId }));
    jobs.set(nodeId, tasks.filter((task) => task.jobIteration && occupies(task)).length);
    yield;
  }
  return jobs;
}

/** Counts tasks at their targets if their moves stand, and returns those whose moves do not. */
function* applyEarlierPlans(
  view: View,
  nodes: ReadonlyMap<string, NodeInfo>,
  services: readonly Service[],
): Steps<Task[]> {
  const replanned = new Set(services.map(({ id }) => id));
  const superseded: Task[] = [];
  for (const [nodeId, source] of nodes) {
    for (const task of view((tx) => tx.find('task', { nodeId }))) {
      if (!task.plannedMove || !isRunnable(task)) continue;
      const move = moveIn(runnableInSlot(view, task));
      const target = nodes.get(task.plannedMove.nodeId);
      if (!move && replanned.has(task.serviceId)) superseded.push(task);
      else if (target) {
        source.remove(task.id);
        if (!move || !target.has(move.next.id)) target.place(task, []);
      }
    }
    yield;
  }
  return superseded;
}

function* subjectOf(
  view: View,
  nodes: ReadonlyMap<string, NodeInfo>,
  service: Service,
): Steps<{ subject?: Subject; reason: string }> {
  if (isUpdating(service)) return { reason: 'an update is in progress' };
  const subject: Subject = { spread: new Spread(service), movable: new Map() };
  const tasks = view((tx) => tx.find('task', { serviceId: service.id })).filter(isRunnable);
  let reason = '';
  for (const task of tasks.sort((a, b) => a.slot - b.slot)) {
    yield;
    const info = nodes.get(task.nodeId);
    const slot = runnableInSlot(view, task);
    if (!info || moveIn(slot)?.old.id === task.id) continue;
    if (isDirty(service, task, info.node)) {
      return { reason: 'its last update is unfinished: update or roll back the service' };
    }
    subject.spread.add(info.node, 1);
    if (slot.length > 1 || !isRunning(task) || !isActive(info.node)) continue;
    if (hasLocalData(service, task)) reason = 'its tasks have local data';
    else {
      const generic = task.assignedGenericResources;
      const startsFirst = canStartFirst(service, task);
      append(subject.movable, info, { task: asReplacement(service, task), startsFirst, generic });
    }
  }
  return { subject, reason };
}

function runnableInSlot(view: View, { serviceId, slot }: Task): Task[] {
  return view((tx) => tx.find('task', { slot: { serviceId, slot } })).filter(isRunnable);
}

class Planner {
  /** By task id. A task that is picked twice moves once, to its last target. */
  readonly moves = new Map<string, RebalanceMove>();
  readonly #targets: readonly NodeInfo[];
  readonly #context: FilterContext;
  readonly #jobs: ReadonlyMap<string, number>;

  constructor(
    targets: readonly NodeInfo[],
    context: FilterContext,
    jobs: ReadonlyMap<string, number>,
  ) {
    this.#targets = targets;
    this.#context = context;
    this.#jobs = jobs;
  }

  /** Plans one move of the service, if any helps. */
  *improve(subject: Subject, evensNodes: boolean): Steps<boolean> {
    const sources = [...subject.movable.keys()].sort(
      (a, b) => subject.spread.fullestFirst(a.node, b.node) || this.#load(b) - this.#load(a),
    );
    for (const source of sources) {
      const hasMoved = this.#tryMove(subject, source, evensNodes);
      yield;
      if (hasMoved) return true;
    }
    return false;
  }

  #tryMove(subject: Subject, source: NodeInfo, evensNodes: boolean): boolean {
    const movable = subject.movable.get(source)?.at(-1);
    if (!movable) return false;
    const { task } = movable;
    source.remove(task.id);
    // The time only ages failures, of which these nodes know none.
    const [assignment] = schedule(this.#targets, [task], this.#context, 0).assigned;
    const target = assignment?.info ?? source;
    const effect = subject.spread.effectOfMove(source.node, target.node);
    // Evening out the nodes is not worth a gap in a service that cannot start first.
    const evens = evensNodes && movable.startsFirst && this.#load(target) <= this.#load(source);
    if (!assignment || target === source || effect > 0 || (effect === 0 && !evens)) {
      target.remove(task.id);
      source.place(task, movable.generic);
      return false;
    }
    movable.generic = assignment.genericResources;
    subject.movable.get(source)?.pop();
    append(subject.movable, target, movable);
    subject.spread.move(source.node, target.node);
    this.#record(task, target.node.id);
    return true;
  }

  #load({ node, taskCount }: NodeInfo): number {
    return taskCount - (this.#jobs.get(node.id) ?? 0);
  }

  #record({ id, serviceId, slot, nodeId }: Task, toNodeId: string): void {
    if (toNodeId === nodeId) this.moves.delete(id);
    else this.moves.set(id, { taskId: id, serviceId, slot, fromNodeId: nodeId, toNodeId });
  }
}
