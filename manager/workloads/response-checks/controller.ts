import { Semaphore } from '../../../common/async/semaphore.ts';
import { levelOf } from '../../../common/cluster/feature-level.ts';
import { routeName } from '../../../common/edge/routes/route.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Service, Task } from '../../../proto/gen/swarm/objects.ts';
import type { CheckedService } from '../../../proto/gen/swarm/samples.ts';
import {
  ResponseCheck_Phase as Phase,
  type ResponseCheck,
  TaskReason,
  TaskState,
} from '../../../proto/gen/swarm/types.ts';
import {
  type Attempt,
  type Controller,
  type ControllerComponents,
  type Key,
  keysFor,
} from '../../controller/controller.ts';
import { withRouteClaims } from '../../model/routes/claims.ts';
import {
  isUndecided,
  RESPONSES_FEATURE_LEVEL,
  reportsResponses,
} from '../../model/routes/response-check.ts';
import { promotedCanary } from '../../model/services/canary.ts';
import { PROGRESS_DEADLINE_MS } from '../../model/services/update-config.ts';
import { reasonOf } from '../../model/tasks/reason.ts';
import {
  hasEnded,
  isOfThisUpdate,
  isRunnable,
  isRunning,
  stateOf,
} from '../../model/tasks/tasks.ts';
import { RESPONSE_TIMEOUT_MS } from '../../model/thresholds.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import type { SampleFeed } from '../samples/sample-feed.ts';
import { canTellAnswers, lacksAnswers, withAnswers } from './accepted-answers.ts';
import { type Answer, type Ask, probe, type SendProbe } from './probe.ts';
import { ProbeCheck } from './probe-check.ts';
import { isOld, listeningTask, provenTask, targetComparisons, taskComparisons } from './targets.ts';
import { Baseline, sumOf, Trial } from './trial.ts';

export interface ResponseCheckerComponents extends ControllerComponents {
  readonly samples: SampleFeed;
  /** Without it, only clients' requests are judged. */
  readonly sendProbe?: SendProbe | undefined;
}

const TICK_MS = 1_000;
/** The tasks already run, so they need no time to start. */
const TARGET_TIMEOUT_MS = 2_000;
/** An entry node's word that a service has traffic holds for a few of its reports. */
const TRAFFIC_TTL_MS = 6_000;
const PASSED = { phase: Phase.PASSED, failure: '' };

type Change = Pick<ResponseCheck, 'phase' | 'failure' | 'isUnreachable'>;

/** What the leader has seen of one check. A new leader starts anew. Times are monotonic. */
interface Memory {
  readonly probes: ProbeCheck;
  startedAt?: number;
  /** Whether the task was prepared when its predecessor was last asked. */
  wasPrepared?: boolean;
}

/** What the entry nodes report of a service in an update. */
class Traffic {
  seenAt = Number.NEGATIVE_INFINITY;
  readonly baseline = new Baseline();
  /** By task ID. */
  readonly trials = new Map<string, { readonly trial: Trial; readonly startedAt: number }>();
}

/** Decides the response checks of new tasks, and of updates that give running tasks another target. */
export class ResponseChecker implements Controller {
  readonly name = 'response-checks';
  readonly #components: ResponseCheckerComponents;
  /** By task or service ID. */
  readonly #memories = new Map<string, Memory>();
  /** By service ID. */
  readonly #traffic = new Map<string, Traffic>();
  readonly #probes = new Semaphore(ROUTE_LIMITS.probes.max);

  constructor(components: ResponseCheckerComponents) {
    this.#components = components;
  }

  initialKeys(tx: ReadTx): Key[] {
    this.#memories.clear();
    this.#traffic.clear();
    const services = tx.find('service', { hasRoutes: true });
    const tasks = [...tx.all('task')].filter(
      (task) => awaitsVerdict(task) || canTellAnswers(tx, task),
    );
    return [...keysFor('service', services.filter(checksTargets)), ...keysFor('task', tasks)];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const { id } = change.object;
    if (change.kind === 'task') {
      const task = change.object;
      const isDue = awaitsVerdict(task) || this.#memories.has(id) || canTellAnswers(tx, task);
      return isDue ? [{ kind: 'task', id }] : [];
    }
    if (change.kind !== 'service') return [];
    const tasks = lacksAnswers(tx, change.object) ? tx.find('task', { serviceId: id }) : [];
    const isKnown = this.#memories.delete(id) || this.#traffic.has(id);
    const own = isKnown || checksTargets(change.object) ? [change.object] : [];
    return [...keysFor('service', own), ...keysFor('task', tasks)];
  }

  watch(): () => void {
    const { samples, store } = this.#components;
    return samples.reports.add((nodeId, { checked }) => {
      for (const sample of checked?.services ?? [])
        store.view((tx) => this.#add(tx, nodeId, sample));
    });
  }

  reconcile({ kind, id }: Key, attempt: Attempt): Promise<void> {
    return kind === 'task' ? this.#reconcileTask(id, attempt) : this.#reconcileService(id, attempt);
  }

  #add(tx: ReadTx, nodeId: string, { serviceId, hasTraffic, tasks }: CheckedService): void {
    const service = tx.get('service', serviceId);
    if (!service || !reportsResponses(service)) return;
    const now = this.#components.clock.monotonic();
    const traffic = this.#trafficOf(serviceId);
    if (hasTraffic) traffic.seenAt = now;
    const stable = sumOf(
      tasks.filter(({ taskId }) => {
        const task = tx.get('task', taskId);
        return task?.serviceId === serviceId && isOld(tx, service, task);
      }),
    );
    traffic.baseline.add(stable);
    for (const [id, { trial, startedAt }] of traffic.trials) {
      const canary = sumOf(tasks.filter(({ taskId }) => taskId === id));
      trial.add(nodeId, { stable, canary }, now - startedAt);
    }
  }

  async #reconcileService(id: string, attempt: Attempt): Promise<void> {
    const { store } = this.#components;
    const service = store.view((tx) => tx.get('service', id));
    if (!service || (!reportsResponses(service) && !this.#traffic.get(id)?.trials.size))
      this.#traffic.delete(id);
    if (!service || !checksTargets(service)) return;
    const isStarting = store.view((tx) => !listeningTask(tx, service));
    const ageMs = this.#components.clock.now() - (service.updateStatus?.startedAt?.getTime() ?? 0);
    if (isStarting && ageMs < PROGRESS_DEADLINE_MS) return attempt.wakeIn(TICK_MS);
    const memory = this.#memoryOf(id);
    const verdict = await memory.probes.attempt(
      this.#asker(attempt),
      store.view((tx) => targetComparisons(tx, service)),
      { elapsedMs: this.#elapsedMs(memory), timeoutMs: TARGET_TIMEOUT_MS },
    );
    if (verdict.kind === 'pending') return attempt.wakeIn(TICK_MS);
    const change =
      'failure' in verdict ? { phase: Phase.FAILED, failure: verdict.failure } : PASSED;
    await store.update((tx) => {
      const stored = tx.get('service', id);
      const status = stored?.updateStatus;
      if (!status?.targetCheck || stored?.specVersion?.index !== service.specVersion?.index) return;
      const targetCheck = { ...status.targetCheck, ...change };
      const judged = { ...(stored as Service), updateStatus: { ...status, targetCheck } };
      tx.update('service', withRouteClaims(tx, judged, status.startedAt));
    });
  }

  async #reconcileTask(id: string, attempt: Attempt): Promise<void> {
    const { store, logger } = this.#components;
    const task = store.view((tx) => tx.get('task', id));
    const service = task && store.view((tx) => tx.get('service', task.serviceId));
    if (task && service && store.view((tx) => canTellAnswers(tx, task)))
      return this.#learnAnswers(service, task, attempt);
    if (!task?.responseCheck || !service || !awaitsVerdict(task)) return this.#forget(id, attempt);
    const check = task.responseCheck;
    const { probes } = this.#memoryOf(id, service);
    const change = await this.#decide(service, task, check, attempt);
    // A canary's task is not accepted yet.
    const hasPassed = change?.phase === Phase.PASSED && !task.canary;
    await this.#storeAnswers(service.id, probes.acceptedAnswers(hasPassed));
    if (!change) return;
    await store.update((tx) => {
      const stored = tx.get('task', id);
      if (stored?.responseCheck?.phase === check.phase)
        tx.update('task', { ...stored, responseCheck: { ...check, ...change } });
    });
    if (change.phase === Phase.FAILED)
      logger.info({ taskId: id, failure: change.failure }, 'a new task failed its response check');
  }

  async #learnAnswers(service: Service, task: Task, attempt: Attempt): Promise<void> {
    if (!this.#components.sendProbe) return;
    if (this.#elapsedMs(this.#memoryOf(task.id)) > RESPONSE_TIMEOUT_MS) return;
    const ask = this.#asker(attempt);
    const answers = new Map<string, Answer>();
    const comparisons = this.#components.store.view((tx) => taskComparisons(tx, service, task));
    for (const { route, subject } of comparisons) {
      const answer = subject && (await ask(subject));
      // It may still be starting.
      if (typeof answer !== 'object' || answer.isUnavailable) return attempt.wakeIn(TICK_MS);
      answers.set(routeName(route), answer);
    }
    await this.#storeAnswers(service.id, answers);
  }

  async #storeAnswers(id: string, answers: ReadonlyMap<string, Answer>): Promise<void> {
    const { store } = this.#components;
    const changed = (tx: ReadTx) => {
      const stored = tx.get('service', id);
      const service = stored && withAnswers(stored, answers);
      return service === stored ? undefined : service;
    };
    if (!store.view(changed)) return;
    await store.update((tx) => {
      const service = changed(tx);
      if (service) tx.update('service', service);
    });
  }

  async #decide(
    service: Service,
    task: Task,
    check: ResponseCheck,
    attempt: Attempt,
  ): Promise<Change | undefined> {
    const { store } = this.#components;
    const memory = this.#memoryOf(task.id);
    // An older agent would neither hold the task nor end it.
    const level = levelOf(store.view((tx) => tx.get('node', task.nodeId))?.description);
    if (level !== undefined && level < RESPONSES_FEATURE_LEVEL) return PASSED;
    if (!isRunning(task) && reasonOf(task) !== TaskReason.AWAITING_RESPONSE) {
      await this.#askPredecessor(service, task, attempt);
      return undefined;
    }
    attempt.wakeIn(TICK_MS);
    // Another update has superseded it, and is about to stop it unless that one halts.
    if (store.view((tx) => isOld(tx, service, task)))
      return this.#elapsedMs(memory) < check.timeoutMs ? undefined : PASSED;
    if (check.phase === Phase.TRIAL)
      return isRunning(task) ? this.#try(service, task, check) : undefined;
    const verdict = await memory.probes.attempt(
      this.#asker(attempt),
      store.view((tx) => taskComparisons(tx, service, task)),
      { elapsedMs: this.#elapsedMs(memory), timeoutMs: check.timeoutMs },
    );
    if (verdict.kind === 'pending') return undefined;
    if (verdict.kind === 'unreachable')
      return { phase: Phase.FAILED, failure: verdict.failure, isUnreachable: true };
    const seenAt = this.#traffic.get(service.id)?.seenAt ?? Number.NEGATIVE_INFINITY;
    const hasTraffic = this.#components.clock.monotonic() - seenAt < TRAFFIC_TTL_MS;
    if ('failure' in verdict) {
      const phase = verdict.kind === 'doubted' && hasTraffic ? Phase.TRIAL : Phase.FAILED;
      return { phase, failure: verdict.failure };
    }
    const isTried = hasTraffic && store.view((tx) => needsTrial(tx, service, task));
    return isTried ? { phase: Phase.TRIAL, failure: '' } : PASSED;
  }

  /** In a stop-first update, no old task may be left to compare with. */
  async #askPredecessor(service: Service, task: Task, attempt: Attempt): Promise<void> {
    const memory = this.#memoryOf(task.id);
    const isPrepared = stateOf(task) >= TaskState.PREPARING;
    if (!task.prepared || memory.wasPrepared === isPrepared) return;
    memory.wasPrepared = isPrepared;
    const comparisons = this.#components.store.view((tx) => taskComparisons(tx, service, task));
    await memory.probes.rememberControls(this.#asker(attempt), comparisons);
  }

  #try(
    service: Service,
    { id }: Task,
    { timeoutMs, failure: doubt }: ResponseCheck,
  ): Change | undefined {
    const now = this.#components.clock.monotonic();
    const { trials, baseline } = this.#trafficOf(service.id);
    const entry = trials.get(id) ?? {
      trial: new Trial(baseline, { timeoutMs, doubt }),
      startedAt: now,
    };
    trials.set(id, entry);
    // The update has halted, so no more samples will come to clear the task.
    const suspicion = !reportsResponses(service) && entry.trial.suspicion;
    if (suspicion) return { phase: Phase.FAILED, failure: suspicion };
    const verdict = entry.trial.judge(now - entry.startedAt);
    if (verdict.kind === 'failed') return { phase: Phase.FAILED, failure: verdict.failure };
    return verdict.kind === 'passed' ? PASSED : undefined;
  }

  #forget(taskId: string, { enqueue }: Attempt): void {
    this.#memories.delete(taskId);
    for (const [id, { trials }] of this.#traffic)
      if (trials.delete(taskId)) enqueue([{ kind: 'service', id }]);
  }

  #asker({ signal }: Attempt): Ask {
    const { sendProbe } = this.#components;
    if (!sendProbe) return async () => 'refused';
    return (target) =>
      this.#probes.runAbortable(signal, () =>
        probe((request) => sendProbe(request, signal), target),
      );
  }

  #elapsedMs(memory: Memory): number {
    const now = this.#components.clock.monotonic();
    memory.startedAt ??= now;
    return now - memory.startedAt;
  }

  #memoryOf(id: string, service?: Service): Memory {
    const memory = this.#memories.get(id) ?? { probes: new ProbeCheck(service?.acceptedAnswers) };
    this.#memories.set(id, memory);
    return memory;
  }

  #trafficOf(serviceId: string): Traffic {
    const traffic = this.#traffic.get(serviceId) ?? new Traffic();
    this.#traffic.set(serviceId, traffic);
    return traffic;
  }
}

function awaitsVerdict(task: Task): boolean {
  return isUndecided(task.responseCheck) && isRunnable(task) && !hasEnded(task);
}

function checksTargets({ updateStatus }: Service): boolean {
  return isUndecided(updateStatus?.targetCheck);
}

/** One trial proves a release, and so does a canary. */
function needsTrial(tx: ReadTx, service: Service, task: Task): boolean {
  if (task.canary || promotedCanary(service)) return false;
  const proven = provenTask(tx, service);
  return !proven || !isOfThisUpdate(service, proven);
}
