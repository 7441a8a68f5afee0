import type { Steps } from '../../../common/async/time-slices.ts';
import { truncatedList } from '../../../common/base/text.ts';
import { CLUSTER_LIMITS } from '../../../common/limits/cluster.ts';
import { checkLimit } from '../../../common/limits/limit.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { reservationsIn } from '../../model/specs/sidecars.ts';
import { claimTentatively } from '../../model/volumes/claim-lifecycle.ts';
import type { WriteTx } from '../../store/types.ts';
import { contextAfterMove, filterContext } from './context.ts';
import type { FilterContext } from './filters/filter.ts';
import { hostPorts, NodeInfo } from './node-info.ts';
import { Pipeline } from './pipeline.ts';
import { type Assignment, assignedTo, confirm, type Explanation, schedule } from './schedule.ts';

const NAMES_SHOWN = 5;

export interface PlannedTask {
  readonly task: Task;
  /** The only nodes that it may run on, whatever the volume records say. */
  readonly nodeIds?: readonly string[];
}

/** The tasks that one service will start. */
export interface Workload {
  readonly name: string;
  readonly tasks: Iterable<PlannedTask>;
  /** Its tasks have `nodeIds`. */
  readonly isBound: boolean;
  /** Its tasks exit, and so release their reservations. */
  readonly completes: boolean;
  /** The names of the workloads that start after it. */
  readonly dependents: ReadonlySet<string>;
}

interface Placement extends Assignment {
  /** The nodes that would take the task if it came first. */
  readonly candidates: ReadonlySet<NodeInfo>;
}

/** The tasks of another workload that may get to a node first. */
interface Rival {
  readonly name: string;
  readonly share: readonly Placement[];
}

/** Schedules tasks that do not exist yet, beside those that do. Writes their volume claims to the draft. */
export class DryRun {
  readonly #draft: WriteTx;
  readonly #now: number;
  readonly #withClaims: FilterContext;
  readonly #withoutClaims: FilterContext;
  /** By ID: each node without the planned tasks, and with them. */
  readonly #nodes = new Map<string, { readonly before: NodeInfo; readonly after: NodeInfo }>();
  readonly #placed = new Map<string, Placement[]>();
  #checks = 0;

  constructor(draft: WriteTx, now: number) {
    this.#draft = draft;
    this.#now = now;
    // A hold ends by itself.
    this.#withClaims = { ...filterContext((read) => read(draft)), mayBeHeld: () => false };
    this.#withoutClaims = contextAfterMove(draft);
  }

  /** Returns the reasons of the workloads that do not fit, by name. The tasks of `replacedServiceIds` do not count. */
  *run(
    workloads: readonly Workload[],
    replacedServiceIds: ReadonlySet<string>,
  ): Steps<Map<string, string>> {
    yield* this.#load(replacedServiceIds);
    const reasons = new Map<string, string>();
    const rank = ({ completes, isBound }: Workload) => (completes ? 2 : Number(!isBound));
    for (const workload of workloads.toSorted((a, b) => rank(a) - rank(b))) {
      const reason = yield* workload.completes ? this.#placeJob(workload) : this.#place(workload);
      if (reason) reasons.set(workload.name, reason);
    }
    for (const workload of workloads) {
      const reason = reasons.get(workload.name) ?? (yield* this.#contention(workload, workloads));
      if (reason) reasons.set(workload.name, reason);
    }
    return reasons;
  }

  *#load(replacedServiceIds: ReadonlySet<string>): Steps {
    for (const node of [...this.#draft.all('node')]) {
      const [before, after] = [new NodeInfo(node), new NodeInfo(node)];
      for (const task of this.#draft.find('task', { nodeId: node.id })) {
        if (replacedServiceIds.has(task.serviceId)) continue;
        before.put(task);
        after.put(task);
      }
      this.#nodes.set(node.id, { before, after });
      yield;
    }
  }

  *#place({ name, tasks }: Workload): Steps<string | undefined> {
    const placed: Placement[] = [];
    this.#placed.set(name, placed);
    for (const { task, nodeIds } of tasks) {
      const nodes = nodeIds?.flatMap((id) => this.#nodes.get(id) ?? []) ?? [
        ...this.#nodes.values(),
      ];
      yield this.#count(nodes.length);
      const context = nodeIds ? this.#withoutClaims : this.#withClaims;
      const { assigned, explanation } = schedule(
        nodes.map(({ after }) => after),
        [task],
        context,
        this.#now,
      );
      if (explanation) return this.#describe(explanation);
      const pipeline = new Pipeline(task, context);
      const candidates = new Set(
        nodes.map(({ before }) => before).filter((info) => pipeline.passes(info)),
      );
      for (const assignment of assigned) {
        placed.push({ ...assignment, candidates });
        claimTentatively(this.#draft, assignedTo(task, assignment.info.node.id, []));
      }
    }
    return undefined;
  }

  /** A job runs before its dependents, and leaves no reservation behind. */
  *#placeJob(job: Workload): Steps<string | undefined> {
    const later: Placement[] = [];
    for (const name of job.dependents) {
      for (const one of this.#placementsOf(name)) if (one.info.remove(one.task.id)) later.push(one);
      yield this.#count(this.#placementsOf(name).length);
    }
    const reason = yield* this.#place(job);
    for (const { info, task } of this.#placementsOf(job.name)) info.remove(task.id);
    for (const { info, task, genericResources } of later) yield info.place(task, genericResources);
    return reason;
  }

  /**
   * Independent services start in any order, and the scheduler never preempts. A task with only one
   * possible node must therefore also fit after the others have been spread over that node.
   */
  *#contention(workload: Workload, all: readonly Workload[]): Steps<string | undefined> {
    const { name, dependents } = workload;
    const own = this.#placementsOf(name).filter((one) => isConfined(one) && competes(one));
    const others = all.filter(
      (one) => one !== workload && !one.completes && !dependents.has(one.name),
    );
    for (const node of new Set(own.flatMap(({ candidates }) => [...candidates]))) {
      const rivals: Rival[] = [];
      for (const other of others) {
        const placed = this.#placementsOf(other.name);
        if (!placed[0] || !competes(placed[0])) continue;
        yield this.#count(placed.length);
        rivals.push({ name: other.name, share: largestShare(placed, node) });
      }
      const here = own.filter(({ candidates }) => candidates.has(node));
      // A small rival can keep a large one out, so each comes first once.
      for (const first of rivals.filter(({ share }) => !share.every(isConfined))) {
        const reason = yield* this.#placeAfter(new Set([first, ...rivals]), here, node);
        if (reason) return reason;
      }
    }
    return undefined;
  }

  /** Leaves `node` as it was. */
  *#placeAfter(
    rivals: Iterable<Rival>,
    own: readonly Placement[],
    node: NodeInfo,
  ): Steps<string | undefined> {
    const tried: string[] = [];
    const refusalOf = ({ task }: Placement) => {
      this.#count(1);
      tried.push(task.id);
      const result = confirm(node, task, this.#withoutClaims);
      return 'summary' in result ? result : undefined;
    };
    const movable = new Set<string>();
    for (const { name, share } of rivals) {
      for (const one of share) {
        if (!refusalOf(one) && !isConfined(one)) movable.add(name);
        yield;
      }
    }
    let refusal: Explanation | undefined;
    for (const one of own) {
      refusal ??= refusalOf(one);
      yield;
    }
    for (const id of tried) node.remove(id);
    if (!refusal) return undefined;
    const names = truncatedList([...movable], NAMES_SHOWN);
    const constraint = `node.hostname!=${node.node.description?.hostname}`;
    return `${names} may be scheduled first on the node that it needs, leaving ${this.#describe(refusal)}; give ${names} the constraint ${constraint}`;
  }

  #placementsOf(name: string): readonly Placement[] {
    return this.#placed.get(name) ?? [];
  }

  #describe({ summary, rejections }: Explanation): string {
    const figures = rejections.map(
      ({ nodeId, wanted, had }) =>
        `${nodeName(this.#draft, nodeId)} (wanted ${wanted}, found ${had})`,
    );
    return `${summary}: ${truncatedList(figures, NAMES_SHOWN)}`;
  }

  #count(checks: number): void {
    this.#checks += checks;
    checkLimit(CLUSTER_LIMITS.scheduleChecks, 'Schedule', this.#checks);
  }
}

function isConfined({ candidates }: Placement): boolean {
  return candidates.size === 1;
}

function competes({ task }: Placement): boolean {
  return reservationsIn(task.spec) !== undefined || hostPorts(task).length > 0;
}

/** The tasks of one service that the spread may put on `node`: as many as any node got. */
function largestShare(placed: readonly Placement[], node: NodeInfo): Placement[] {
  const most = placed.reduce(
    (max, { info, task }) => Math.max(max, info.countOf(task.serviceId)),
    0,
  );
  return placed.filter(({ candidates }) => candidates.has(node)).slice(0, most);
}
