import { type Clock, sleep } from '../../../common/async/clock.ts';
import type { Startable } from '../../../common/async/startable.ts';
import { type Pacing, TimeSlices } from '../../../common/async/time-slices.ts';
import { TriggerLoop } from '../../../common/async/trigger-loop.ts';
import { errorMessage } from '../../../common/base/errors.ts';
import { groupBy } from '../../../common/base/group-by.ts';
import { type Logger, silentLogger } from '../../../common/log/logger.ts';
import type { NodeRejection, Task } from '../../../proto/gen/swarm/objects.ts';
import { TaskState, type TaskStatus } from '../../../proto/gen/swarm/types.ts';
import { satisfies } from '../../model/nodes/satisfies.ts';
import { maySharePlace, placeSharedWith, siblingsOf } from '../../model/services/slots.ts';
import { changedStatus } from '../../model/task-status.ts';
import { taskName } from '../../model/tasks/task-name.ts';
import { isUnplaced } from '../../model/tasks/tasks.ts';
import { adoptFromPredecessor, claimTentatively } from '../../model/volumes/claim-lifecycle.ts';
import { holdAgainst, mountsData } from '../../model/volumes/holds.ts';
import type { Commit, ReadTx, Store, WriteTx } from '../../store/types.ts';
import { allocationFailure } from '../allocator/errors.ts';
import { attachNode, isAttachedFor } from '../allocator/node.ts';
import { requireAddresses } from '../allocator/task.ts';
import { ClusterState, type Group } from './cluster-state.ts';
import { filterContext } from './context.ts';
import { acceptsTask } from './filters/ready.ts';
import { type Assignment, assignedTo, confirm, type Explanation, schedule } from './schedule.ts';
import { admitsNode, NO_AFFINITY, volumeAffinity } from './volume-affinity.ts';
import { volumePlacement } from './volume-placement.ts';

const ASSIGNED = 'scheduler assigned task to node';
const CONFIRMED = 'scheduler confirmed task can run on preassigned node';
const OBSOLETE = 'task was shut down before it was scheduled';

/** The first change is acted on at once; those that follow within this time wait for each other. */
const DEBOUNCE_MS = 10;
/** Tasks of one group that are placed in one go. */
const SLICE_TASKS = 500;
/** Rejections that are kept on a task; on a large cluster, `explainTask` has them all. */
const MAX_REJECTIONS = 20;
/** Tasks of one group that keep rejections: each manager would hold a copy for each task. */
const EXPLAINED_TASKS = 100;
/** Before everything is looked at again, after a write failed. */
const RETRY_MS = 1000;

export interface SchedulerComponents extends Pacing {
  readonly store: Store;
  readonly logger?: Logger;
}

/**
 * The leader's loop that gives tasks a node: PENDING to ASSIGNED. It decides on its own picture of
 * the cluster; each decision is checked against the store in the transaction that writes it.
 */
export class Scheduler implements Startable {
  readonly #store: Store;
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #pacing: Pacing;
  readonly #state = new ClusterState({
    dependsOnSlot: (task) =>
      this.#store.view((tx) => mountsData(tx, task) || maySharePlace(tx, task)),
  });
  readonly #loop: TriggerLoop;
  #mustLoad = true;
  #unsubscribe = () => {};

  constructor(components: SchedulerComponents) {
    this.#store = components.store;
    this.#clock = components.clock;
    this.#logger = components.logger ?? silentLogger;
    this.#pacing = components;
    this.#loop = new TriggerLoop(components, {
      act: (signal) => this.#act(signal),
      retryMs: RETRY_MS,
      onFailure: (error) => this.#onFailure(error),
    });
  }

  start(): Promise<void> {
    this.#unsubscribe = this.#store.subscribe((commit) => this.#note(commit));
    return this.#loop.start();
  }

  stop(): Promise<void> {
    this.#unsubscribe();
    return this.#loop.stop();
  }

  #note(commit: Commit): void {
    this.#state.note(commit);
    this.#mustLoad ||= commit.restored;
    if (this.#mustLoad || this.#state.hasWork) this.#loop.fire();
  }

  async #act(signal: AbortSignal): Promise<void> {
    while (!signal.aborted && (this.#mustLoad || this.#state.hasWork)) {
      if (this.#mustLoad) await this.#load();
      if (!this.#state.hasWork) continue;
      await this.#tick();
      await sleep(this.#clock, DEBOUNCE_MS, signal);
    }
  }

  #onFailure(error: unknown): void {
    this.#logger.warn({ err: errorMessage(error) }, 'scheduling failed, retrying');
    this.#mustLoad = true;
  }

  async #load(): Promise<void> {
    this.#mustLoad = false;
    const slices = new TimeSlices(this.#pacing, 'scheduler: load');
    for (const _ of this.#state.load((read) => this.#store.view(read))) {
      if (slices.isUsedUp) await slices.next();
    }
  }

  async #tick(): Promise<void> {
    const round = new Round(this.#pacing);
    const context = filterContext((read) => this.#store.view(read));
    await this.#store.batch(this.#state.takeObsolete(), (tx, id) => this.#retire(tx, id));
    const groups = this.#state.takeGroups();
    const pinned = this.#state.takePinned();
    for (const task of pinned) {
      const result = this.#sharingPlace(task, () =>
        confirm(this.#state.nodes.get(task.nodeId), task, context),
      );
      if ('summary' in result) round.explain([task], result);
      else this.#decide(round, [result]);
      if (round.isFull) await this.#write(round);
    }
    for (const group of groups) {
      for (let isPlaced = true; isPlaced && group.size > 0; ) {
        const { assigned, explanation } = this.#place(group, context);
        this.#decide(round, assigned);
        if (explanation) round.explain(group.values(), explanation);
        isPlaced = explanation === undefined;
        if (round.isFull) await this.#write(round);
      }
    }
    await this.#write(round);
  }

  #place(group: Group, context: Parameters<typeof schedule>[2]) {
    const tasks: Task[] = [];
    for (const task of group.values()) {
      if (tasks.push(task) === SLICE_TASKS) break;
    }
    const nodes = [...this.#state.nodes.values()];
    const decide = () => schedule(nodes, tasks, context, this.#clock.now());
    const [only, other] = tasks;
    return only && !other ? this.#sharingPlace(only, decide) : decide();
  }

  /** Decides without the task whose place `task` may share. */
  #sharingPlace<T>(task: Task, decide: () => T): T {
    const shared = this.#store.view((tx) => placeSharedWith(tx, task));
    const info = shared && this.#state.nodes.get(shared.nodeId);
    return shared && info ? info.without(shared.id, decide) : decide();
  }

  #decide(round: Round, assignments: readonly Assignment[]): void {
    for (const assignment of assignments) {
      const { task, info } = assignment;
      this.#state.decided(task.id, info);
      const old = task.prepared && this.#store.view((tx) => placeSharedWith(tx, task));
      if (old) this.#state.succeeds(task.id, old);
      round.assignments.push(assignment);
    }
  }

  /** Writes what was decided so far, and begins the next slice. */
  async #write(round: Round): Promise<void> {
    const assignments = round.assignments.splice(0);
    const explanations = round.explanations.splice(0);
    const refused = new Map<string, Refusal>();
    await Promise.all([
      this.#store.batch(assignments, (tx, assignment) => {
        const refusal = this.#assign(tx, assignment);
        if (refusal) refused.set(assignment.task.id, refusal);
        else refused.delete(assignment.task.id);
      }),
      this.#store.batch(explanations, (tx, [id, why]) => this.#explain(tx, id, why)),
    ]);
    for (const { task } of assignments) {
      const refusal = refused.get(task.id);
      if (refusal) this.#state.refused(task.id, refusal.current, refusal.tryAtOnce);
      else this.#committed(task.id);
    }
    await round.next();
  }

  #committed(taskId: string): void {
    this.#state.committed(taskId);
    const task = this.#store.view((tx) => tx.get('task', taskId));
    // A sibling that was tried in the same round could not see the place that it may share.
    if (
      task &&
      this.#store.view((tx) => maySharePlace(tx, task) && siblingsOf(tx, task).some(isUnplaced))
    ) {
      this.#state.retry();
    }
    for (const warning of task?.volumePlacement?.warnings ?? []) {
      this.#logger.warn({ taskId }, `task ${task && taskName(task)} ${warning}`);
    }
  }

  #assign(tx: WriteTx, { task, info, genericResources }: Assignment): Refusal | undefined {
    const current = tx.get('task', task.id);
    if (!current || !isWaiting(current)) return { current, tryAtOnce: true };
    const node = tx.get('node', info.node.id);
    const affinity = () => volumeAffinity(tx, current);
    if (!node || !acceptsTask(node, current, affinity)) return { current, tryAtOnce: true };
    const constraints = current.spec?.placement?.constraints ?? [];
    if (!satisfies(node, constraints)) return { current, tryAtOnce: true };
    if (holdAgainst(tx, current, node.id)) return { current, tryAtOnce: true };
    adoptFromPredecessor(tx, current);
    if (this.#hasNewClaims(tx, current, node.id)) return { current, tryAtOnce: true };
    try {
      requireAddresses(current);
      if (!isAttachedFor(node, current)) attachNode(tx, node.id, [current]);
    } catch (error) {
      const failure = allocationFailure(error);
      if (current.status?.err !== failure.err)
        tx.update('task', this.#withStatus(current, failure));
      return { current: tx.get('task', task.id), tryAtOnce: false };
    }
    const message = current.nodeId ? CONFIRMED : ASSIGNED;
    const placed = assignedTo(current, node.id, genericResources);
    const assigned = { ...placed, volumePlacement: volumePlacement(tx, placed) };
    claimTentatively(tx, assigned);
    tx.update('task', { ...this.#withStatus(assigned, { message, err: '' }), rejections: [] });
    return undefined;
  }

  /** Decisions see committed claims only, not those made earlier in the same round. */
  #hasNewClaims(tx: ReadTx, task: Task, nodeId: string): boolean {
    const affinity = volumeAffinity(tx, task);
    if (!admitsNode(affinity, nodeId)) return true;
    const { preferred } = affinity;
    if (affinity === NO_AFFINITY || preferred.includes(nodeId)) return false;
    const seen = this.#store.view((committed) => volumeAffinity(committed, task).preferred);
    return seen.includes(nodeId) || preferred.some((id) => !seen.includes(id));
  }

  #explain(tx: WriteTx, id: string, { summary, reason, rejections }: Explanation): void {
    const task = tx.get('task', id);
    if (!task || !isWaiting(task) || task.status?.err === summary) return;
    tx.update('task', { ...this.#withStatus(task, { err: summary, reason }), rejections });
  }

  #retire(tx: WriteTx, id: string): void {
    const task = tx.get('task', id);
    if (task?.status?.state !== TaskState.PENDING) return;
    if (task.desiredState !== TaskState.SHUTDOWN) return;
    const change = { state: TaskState.SHUTDOWN, message: OBSOLETE, err: '' };
    tx.update('task', this.#withStatus(task, change));
  }

  #withStatus(task: Task, change: Partial<TaskStatus>): Task {
    const timestamp = new Date(this.#clock.now());
    return { ...task, status: changedStatus(task.status, { ...change, timestamp }) };
  }
}

/** A decision that the store did not take, and what is there instead. */
interface Refusal {
  readonly current: Task | undefined;
  /** Whether another node may do. */
  readonly tryAtOnce: boolean;
}

/** What one pass over the waiting tasks has decided and not written yet. */
class Round {
  readonly assignments: Assignment[] = [];
  readonly explanations: [taskId: string, Explanation][] = [];
  readonly #slices: TimeSlices;

  constructor(pacing: Pacing) {
    this.#slices = new TimeSlices(pacing, 'scheduler: decide');
  }

  get isFull(): boolean {
    return this.#slices.isUsedUp || this.assignments.length >= SLICE_TASKS;
  }

  next(): Promise<void> {
    return this.#slices.next();
  }

  /** Tasks that say the same already are left alone. */
  explain(tasks: Iterable<Task>, { summary, reason, rejections }: Explanation): void {
    const detailed = { summary, reason, rejections: representatives(rejections) };
    const brief = { summary, reason, rejections: [] };
    let seen = 0;
    for (const { id, status } of tasks) {
      const explanation = seen++ < EXPLAINED_TASKS ? detailed : brief;
      if (status?.err !== summary) this.explanations.push([id, explanation]);
    }
  }
}

function isWaiting({ status, desiredState }: Task): boolean {
  return status?.state === TaskState.PENDING && desiredState <= TaskState.COMPLETE;
}

/** Some rejections of each filter, in turn, so that the rare ones are not lost among the many. */
function representatives(rejections: readonly NodeRejection[]): NodeRejection[] {
  const byFilter = [...groupBy(rejections, ({ filter }) => filter).values()];
  const kept: NodeRejection[] = [];
  for (let row = 0; kept.length < Math.min(MAX_REJECTIONS, rejections.length); row += 1) {
    for (const list of byFilter) {
      const rejection = list[row];
      if (rejection && kept.length < MAX_REJECTIONS) kept.push(rejection);
    }
  }
  return kept;
}
