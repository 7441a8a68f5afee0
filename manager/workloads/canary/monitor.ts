import { truncatedList } from '../../../common/base/text.ts';
import {
  type CanaryComparison,
  type CanaryStatus,
  CanaryStatus_Phase as Phase,
  CanaryComparison_Verdict as Verdict,
} from '../../../proto/gen/swarm/canary.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import { nodeName } from '../../model/nodes/node-name.ts';
import { entryStatus } from '../../model/routes/entry-status.ts';
import { splitsRequests, stableReplicas, stepShare } from '../../model/services/canary.ts';
import { canaryObstacle } from '../../model/services/canary-obstacle.ts';
import { PROGRESS_DEADLINE_MS } from '../../model/services/update-config.ts';
import { isOwnFailure } from '../../model/tasks/reason.ts';
import { endedByItself, stateSince } from '../../model/tasks/tasks.ts';
import type { ReadTx } from '../../store/types.ts';
import { STARTING } from '../releases/canary.ts';
import { Measurement, SILENCE_MS } from './measurement.ts';
import { exitOf, isNodeReady, type Readiness, readinessOf } from './readiness.ts';
import { AWAITING_PROMOTION } from './transitions.ts';

/** Longer than nodes take to register with a new leader, or to be marked down. */
const NODE_TIMEOUT_MS = 30_000;
/** How long a step waits for an old task to compare with, as when a sleeping service wakes. */
const STABLE_TIMEOUT_MS = 60_000;
/** A step may have to be measured anew, so its deadline allows several intervals. */
const MAX_INTERVALS = 3;
const NAMED_NODES_MAX = 3;
const MEASURING = 'comparing both versions';

export type Decision = { readonly comparison: CanaryComparison } & (
  | { readonly kind: 'pass' | 'fail' }
  | { readonly kind: 'continue'; readonly change: Partial<CanaryStatus> }
);

export interface CanaryView {
  readonly tx: ReadTx;
  readonly service: Service;
  readonly canary: CanaryStatus;
  /** Monotonic. */
  readonly now: number;
}

/** What a leader has observed of one canary, and what follows from it. A new leader starts anew. */
export class CanaryMonitor {
  readonly id: string;
  measurement: Measurement;
  readonly #restarts = { stable: 0, canary: 0 };
  #lastExit = '';
  #phase = { key: '', since: 0 };
  #nodeIds: readonly string[] = [];
  #unreadySince: number | undefined;
  #unplacedSince: number | undefined;
  #hasExcusedSilence = false;
  #hasLostTask = false;

  constructor({ tx, service, canary, now }: CanaryView) {
    this.id = canary.id;
    this.measurement = new Measurement(service, canary, now);
    const startedAt = canary.startedAt?.getTime() ?? 0;
    for (const task of tx.find('task', { serviceId: service.id }))
      if (endedByItself(task) && (task.canary || stateSince(task) > startedAt)) this.noteExit(task);
  }

  /** Counted as it happens, since the task history may be short. */
  noteExit(task: Task): void {
    if (!isOwnFailure(task)) {
      // Its requests have failed too, through no fault of the release.
      this.#hasLostTask ||= task.canary?.id === this.id;
      return;
    }
    if (!task.canary) this.#restarts.stable++;
    else if (task.canary.id === this.id) {
      this.#restarts.canary++;
      this.#lastExit = exitOf(task);
    }
  }

  decide(view: CanaryView): Decision {
    const { tx, service, canary, now } = view;
    const tasks = readinessOf(tx, service, this.id);
    this.#follow(view, tasks);
    const isDue = canary.phase === Phase.MEASURING && this.measurement.overtimeMs(now) >= 0;
    const missing = isDue ? this.#missingSamples(view) : undefined;
    const isReady = this.#unreadySince === undefined;
    const comparison = this.measurement.compare(
      {
        isComplete: isDue && isReady && !missing && !tasks.isUnproven,
        stable: { tasks: stableReplicas(service), restarts: this.#restarts.stable },
        canary: { tasks: tasks.wanted, restarts: this.#restarts.canary },
      },
      now,
    );
    const failure =
      this.#taskFailure(view, tasks) ??
      (this.#confirmFailure(view) ? this.#withLastExit(comparison.reason) : undefined) ??
      this.#timeout(view, missing ?? comparison.reason);
    if (failure) {
      return {
        kind: 'fail',
        comparison: { ...comparison, verdict: Verdict.FAILED, reason: failure },
      };
    }
    if (comparison.verdict === Verdict.FAILED) {
      const unconfirmed = { ...comparison, verdict: Verdict.PENDING, reason: '' };
      return { kind: 'continue', comparison: unconfirmed, change: {} };
    }
    if (comparison.verdict !== Verdict.PENDING) return { kind: 'pass', comparison };
    return { kind: 'continue', comparison, change: this.#progress(view, tasks, missing) };
  }

  /** Restarts the measurement and the deadlines where their premises have changed. */
  #follow({ tx, service, canary, now }: CanaryView, tasks: Readiness): void {
    const key = `${canary.step}/${canary.phase}/${canary.stepStartedAt?.getTime()}`;
    const isNewPhase = key !== this.#phase.key;
    if (isNewPhase) this.#phase = { key, since: now };
    const hasLostNode = this.#nodeIds.some((id) => !isNodeReady(tx, id));
    const isIdle = tasks.ready === 0 && !tasks.dead && this.measurement.failedAt === undefined;
    if (isNewPhase || hasLostNode || isIdle || this.#hasLostTask)
      this.measurement = new Measurement(service, canary, now);
    this.#hasLostTask = false;
    this.#nodeIds = tasks.nodeIds;

    // Once a step runs, a lack of nodes comes from a scale-up or an outage, not from the release.
    const isStarting = canary.phase === Phase.STARTING;
    const required = Math.max(1, tasks.wanted - (isStarting ? 0 : tasks.unplaced.length));
    const isUnplaced = isStarting && tasks.unplaced.length > 0 && !tasks.hasLostNode;
    this.#unreadySince = tasks.ready < required ? (this.#unreadySince ?? now) : undefined;
    this.#unplacedSince = isUnplaced ? (this.#unplacedSince ?? now) : undefined;
  }

  #taskFailure({ service, now }: CanaryView, tasks: Readiness): string | undefined {
    if (tasks.dead) return `task ${tasks.dead.id} ended: ${exitOf(tasks.dead)}`;
    if (now - (this.#unplacedSince ?? now) >= NODE_TIMEOUT_MS)
      return `a new task could not be scheduled beside the old ones: ${tasks.unplaced[0]?.status?.err}`;
    if (now - (this.#unreadySince ?? now) >= PROGRESS_DEADLINE_MS + tasks.startWaitMs)
      return this.#withLastExit(`the new version did not become ready: ${tasks.delay}`);
    // The volumes of the old image may become known only after the canary has started.
    return canaryObstacle(service)?.reason;
  }

  /** Requests to a lost node fail long before it is marked down, so its next report is awaited. */
  #confirmFailure({ service, canary, now }: CanaryView): boolean {
    const { failedAt } = this.measurement;
    if (failedAt === undefined) return false;
    if (!splitsRequests(service) || now - failedAt >= NODE_TIMEOUT_MS) return true;
    if (!this.#nodeIds.every((id) => this.measurement.hasReportedSince(id, failedAt))) return false;
    if (now - failedAt < SILENCE_MS || this.#hasExcusedSilence) return true;
    // Only once, because the release itself may be what stalls the node.
    this.#hasExcusedSilence = true;
    this.measurement = new Measurement(service, canary, now);
    return false;
  }

  #timeout({ canary, now }: CanaryView, cause: string): string | undefined {
    const timeoutMs = MAX_INTERVALS * (canary.policy?.intervalMs ?? 0) + PROGRESS_DEADLINE_MS;
    if (canary.phase !== Phase.MEASURING || now - this.#phase.since < timeoutMs) return undefined;
    return `the step could not be measured: ${cause || 'the new tasks did not stay ready'}`;
  }

  #missingSamples({ tx, service }: CanaryView): string | undefined {
    if (!splitsRequests(service)) return undefined;
    const { serving } = entryStatus(tx);
    if (serving.length === 0) return 'no entry node serves routes';
    const names = serving
      .filter(({ id }) => !this.measurement.covers(id))
      .map(({ id }) => nodeName(tx, id));
    if (names.length === 0) return undefined;
    return `traffic samples from ${truncatedList(names, NAMED_NODES_MAX)} are missing`;
  }

  #progress(
    { service, canary, now }: CanaryView,
    tasks: Readiness,
    missing: string | undefined,
  ): Partial<CanaryStatus> {
    if (this.#unreadySince !== undefined) return { message: STARTING, isWaiting: true };
    const share = effectiveShare(service, canary, tasks.wanted);
    if (canary.phase === Phase.AWAITING_PROMOTION)
      return { share, message: AWAITING_PROMOTION, isWaiting: false };
    const awaitsStable = tasks.stableReady === 0 && now - this.#phase.since < STABLE_TIMEOUT_MS;
    if (canary.phase === Phase.STARTING && awaitsStable)
      return { message: 'waiting for a task of the old version', isWaiting: true };
    // A task that is still starting, or has a wrong target, would fail every request.
    if (canary.phase === Phase.STARTING && tasks.isProbing)
      return { message: 'waiting for the new tasks to serve their routes', isWaiting: true };
    const isLate = missing && this.measurement.overtimeMs(now) >= SILENCE_MS;
    const message = isLate ? `waiting: ${missing}` : MEASURING;
    return { phase: Phase.MEASURING, share, message, isWaiting: Boolean(isLate) };
  }

  #withLastExit(reason: string): string {
    return this.#lastExit ? `${reason}; last exit: ${this.#lastExit}` : reason;
  }
}

function effectiveShare(service: Service, canary: CanaryStatus, tasks: number): number {
  const share = stepShare(canary);
  if (share === 0 || splitsRequests(service)) return share;
  return Math.round((100 * tasks) / (tasks + stableReplicas(service)));
}
