import { endsWithin } from '../../../common/async/deadline.ts';
import { Semaphore } from '../../../common/async/semaphore.ts';
import { isRouted } from '../../../common/edge/routed-ports.ts';
import { ROUTE_LIMITS } from '../../../common/limits/routes.ts';
import type { Task } from '../../../proto/gen/swarm/objects.ts';
import { Service } from '../../../proto/gen/swarm/objects.ts';
import { Candidate_Check as Check } from '../../../proto/gen/swarm/releases.ts';
import type { CheckedService } from '../../../proto/gen/swarm/samples.ts';
import {
  ResponseCheck_Phase as Phase,
  ResponseCheck,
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
import { isUpdating, openCandidate } from '../../model/releases/facts.ts';
import { withRouteClaims } from '../../model/routes/claims.ts';
import {
  awaitsProbe,
  awaitsTargetCheck,
  judgesResponses,
  type ProbeLimits,
  probeLimits,
  reportsResponses,
} from '../../model/routes/response-check.ts';
import { isSameMessage } from '../../model/same-message.ts';
import { versionOf } from '../../model/services/canary.ts';
import { isOld } from '../../model/services/dirty.ts';
import { reasonOf } from '../../model/tasks/reason.ts';
import { isRunning, stateOf } from '../../model/tasks/tasks.ts';
import type { ReadTx, StoreChange } from '../../store/types.ts';
import { advanced, isSameRollout, type ServiceEvent } from '../releases/apply.ts';
import type { SampleFeed } from '../samples/sample-feed.ts';
import { stoppingSubject, targetComparisons, taskComparisons } from './comparisons.ts';
import { type Ask, GRADES, probe, probeName, rankOf, type SendProbe } from './probe.ts';
import { ProbeCheck } from './probe-check.ts';
import {
  awaitsVerdict,
  checkOf,
  doubted,
  hasServingTask,
  inPlaceSubject,
  isAskedInPlace,
  learned,
  needsTrial,
  passed,
  withClientFailures,
} from './rules.ts';
import { Baseline, sumOf, Trial } from './trial.ts';

export interface ResponseCheckerComponents extends ControllerComponents {
  readonly samples: SampleFeed;
  /** Without it, only clients' requests are judged. */
  readonly sendProbe?: SendProbe | undefined;
}

const TICK_MS = 1_000;
/** At first; it grows with the time that an old task takes to stop. */
const HANDOVER_TICK_MS = 50;
const BASELINE_TTL_MS = 5_000;
/** The tasks already run, so they need no time to start. */
const TARGET_LIMITS: ProbeLimits = { closed: 2_000, starting: 8_000, wrong: 2_000 };
/** An entry node's word that a service has traffic holds for a few of its reports. */
const TRAFFIC_TTL_MS = 6_000;
const PASSED = { phase: Phase.PASSED, failure: '' };

type Change = Partial<ResponseCheck>;

/** What the leader has seen of one check. A new leader starts anew. Times are monotonic. */
interface Memory {
  readonly probes: ProbeCheck;
  readonly startedAt: number;
  /** When its predecessor was first seen stopping. */
  handoverAt?: number;
  /** That one began to fail before it ended, so the same failure of its successor may be an outage. */
  suspectsOutage?: boolean;
}

/** What the entry nodes report of a service in an update. */
class Traffic {
  seenAt = Number.NEGATIVE_INFINITY;
  readonly baseline = new Baseline();
  /** By task ID. */
  readonly trials = new Map<string, { readonly trial: Trial; readonly startedAt: number }>();
}

/** Decides the response checks of new tasks, and of candidates whose tasks already run. */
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
    const tasks = [...tx.all('task')].filter(awaitsVerdict);
    return [...keysFor('service', services.filter(isAskedInPlace)), ...keysFor('task', tasks)];
  }

  keysOf(change: StoreChange, tx: ReadTx): Key[] {
    const { id } = change.object;
    if (change.kind === 'task') {
      const task = change.object;
      if (awaitsVerdict(task) || this.#memories.has(id)) return [{ kind: 'task', id }];
      const service = isRouted(task.endpoint?.spec) && tx.get('service', task.serviceId);
      return service && isAskedInPlace(service) ? keysFor('service', [service]) : [];
    }
    if (change.kind !== 'service') return [];
    if (change.type !== 'update' || !isSameRollout(change.object, change.old))
      this.#memories.delete(id);
    return this.#traffic.has(id) || isAskedInPlace(change.object) ? [{ kind: 'service', id }] : [];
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
    if (!service || !isAskedInPlace(service) || !store.view(judgesResponses)) return;
    const task = store.view((tx) => inPlaceSubject(tx, service, this.#components.clock.now()));
    if (awaitsProbe(service) && (task || isUpdating(service))) attempt.wakeIn(TICK_MS);
    if (!task) return;
    const events = awaitsProbe(service)
      ? await this.#checkInPlace(service, task, attempt)
      : await this.#learn(service, task, attempt);
    await this.#commit(service, events);
  }

  /** For a changed target, and for the retry of a release that runs already. No task is stopped for it. */
  async #checkInPlace(service: Service, task: Task, attempt: Attempt): Promise<ServiceEvent[]> {
    const { store, clock } = this.#components;
    const { probes, startedAt } = this.#memoryOf(service.id, service);
    const isTarget = awaitsTargetCheck(service);
    const probed = await probes.attempt(
      this.#asker(attempt),
      isTarget
        ? targetComparisons(service, task)
        : store.view((tx) => taskComparisons(tx, service, task)),
      isTarget ? TARGET_LIMITS : probeLimits(service),
      clock.monotonic(),
    );
    const { kind, failure } = isTarget
      ? probed
      : store.view((tx) => withClientFailures(tx, service, probed, clock.monotonic() - startedAt));
    if (kind === 'pending') return [doubted(failure, !isTarget)];
    this.#memories.delete(service.id);
    if (kind === 'passed')
      return [
        isTarget ? { kind: 'observe', facts: { holdsTargets: false } } : passed(service, probes),
      ];
    const text = `because the tasks do not serve the ${isTarget ? 'changed ' : ''}route: ${failure}`;
    // A pause would only leave a target that is not in effect.
    return [
      {
        kind: 'fail',
        failure: { text, answer: failure, isOfResponses: true },
        mustRollBack: isTarget,
      },
    ];
  }

  async #learn(service: Service, task: Task, attempt: Attempt): Promise<ServiceEvent[]> {
    const { store, clock } = this.#components;
    const { probes, startedAt } = this.#memoryOf(service.id, service);
    for (const { route, subject } of store.view((tx) => taskComparisons(tx, service, task))) {
      const answer = subject && (await this.#asker(attempt)(subject));
      if (typeof answer === 'object' && !answer.limit)
        probes.baselines.set(probeName(route), answer);
      // It may still be starting.
      else if (clock.monotonic() - startedAt < probeLimits(service).starting)
        attempt.wakeIn(TICK_MS);
    }
    return learned(service, probes);
  }

  async #reconcileTask(id: string, attempt: Attempt): Promise<void> {
    const { store, logger } = this.#components;
    const task = store.view((tx) => tx.get('task', id));
    const service = task && store.view((tx) => tx.get('service', task.serviceId));
    if (!task?.responseCheck || !service || !awaitsVerdict(task)) return this.#forget(id, attempt);
    const check = task.responseCheck;
    const version = versionOf(service, task);
    const { probes } = this.#memoryOf(id, service);
    const next = { ...check, ...(await this.#decide(version, task, check, attempt)) };
    const events = task.prepared && awaitsProbe(service) ? learned(service, probes) : [];
    const isChanged = !isSameMessage(ResponseCheck, check, next);
    if (isChanged && openCandidate(version) && !store.view((tx) => isOld(tx, service, task)))
      events.push(
        next.phase === Phase.PASSED
          ? passed(service, probes)
          : doubted(next.failure, !next.holdsTraffic && !task.canary),
      );
    await this.#commit(service, events, isChanged ? { id, responseCheck: next } : undefined);
    if (next.phase === Phase.FAILED)
      logger.info({ taskId: id, failure: next.failure }, 'a new task failed its response check');
  }

  /** Writes nothing if a request has overtaken the decision, which the next tick then repeats. */
  async #commit(
    base: Service,
    events: readonly ServiceEvent[],
    checked?: Pick<Task, 'id' | 'responseCheck'>,
  ): Promise<void> {
    const { store, clock } = this.#components;
    if (events.length === 0 && !checked) return;
    await store.update((tx) => {
      const [stored, task] = [tx.get('service', base.id), checked && tx.get('task', checked.id)];
      if (!stored || !isSameRollout(stored, base)) return;
      if (task) tx.update('task', { ...task, ...checked });
      const service = advanced(tx, stored, clock.now(), ...events);
      if (isSameMessage(Service, stored, service)) return;
      const isRetargeted = awaitsTargetCheck(stored) && !awaitsTargetCheck(service);
      tx.update(
        'service',
        isRetargeted ? withRouteClaims(tx, service, new Date(clock.now())) : service,
      );
    });
  }

  async #decide(
    service: Service,
    task: Task,
    check: ResponseCheck,
    attempt: Attempt,
  ): Promise<Change | undefined> {
    const { store, clock } = this.#components;
    if (!isRunning(task) && reasonOf(task) !== TaskReason.AWAITING_RESPONSE) {
      await this.#askPredecessor(service, task, attempt);
      return undefined;
    }
    attempt.wakeIn(TICK_MS);
    const isHeld = check.holdsTraffic && !isRunning(task);
    if (isHeld && !store.view((tx) => hasServingTask(tx, service))) return { holdsTraffic: false };
    // Another release has superseded it, and is about to stop it.
    if (store.view((tx) => isOld(tx, service, task))) return isHeld ? undefined : PASSED;
    const mode = store.view((tx) => checkOf(tx, service, task));
    if (mode === Check.NONE) return PASSED;
    if (check.phase === Phase.TRIAL && mode === Check.JUDGE)
      return isRunning(task) ? this.#try(service, task, check) : undefined;
    const { probes, suspectsOutage } = this.#memoryOf(task.id, service);
    const limits = probeLimits(service, task);
    const wrong = suspectsOutage ? limits.starting : limits.wrong;
    const waitMs = isHeld ? check.timeoutMs : 0;
    const { kind, failure, regression } = await probes.attempt(
      this.#asker(attempt),
      store.view((tx) => taskComparisons(tx, service, task)),
      mode === Check.JUDGE ? { ...limits, wrong } : { closed: waitMs, starting: waitMs, wrong: 0 },
      clock.monotonic(),
    );
    if (mode === Check.AWAIT) return kind === 'pending' ? undefined : PASSED;
    if (kind === 'pending') return { failure };
    if (kind === 'unreachable') return { phase: Phase.FAILED, failure, isUnreachable: true };
    const seenAt = this.#traffic.get(service.id)?.seenAt ?? Number.NEGATIVE_INFINITY;
    const hasTraffic = reportsResponses(service) && clock.monotonic() - seenAt < TRAFFIC_TTL_MS;
    if (!regression)
      return hasTraffic && store.view((tx) => needsTrial(tx, service, task))
        ? { phase: Phase.TRIAL, failure }
        : PASSED;
    // Clients may overrule the probe, but are sent to a held task only if it lacks no more than a page.
    const { answer, before } = regression;
    const isDoubt =
      !before || (isHeld || task.canary ? rankOf(answer) : answer.grade) === GRADES.missing;
    return { phase: isDoubt && hasTraffic ? Phase.TRIAL : Phase.FAILED, failure };
  }

  /** In a stop-first update, no old task may be left to compare with. */
  async #askPredecessor(service: Service, task: Task, attempt: Attempt): Promise<void> {
    const memory = this.#memoryOf(task.id, service);
    const { store, clock } = this.#components;
    const ask = this.#asker(attempt);
    if (task.prepared) {
      // An image may take long to pull.
      if (task.nodeId) attempt.wakeIn(BASELINE_TTL_MS);
      if (stateOf(task) >= TaskState.ASSIGNED)
        await memory.probes.rememberControls(
          ask,
          store.view((tx) => taskComparisons(tx, service, task)),
        );
      return;
    }
    const subject = store.view((tx) => stoppingSubject(tx, service, task));
    if (!subject || memory.suspectsOutage) return;
    memory.handoverAt ??= clock.monotonic();
    attempt.wakeIn(Math.max(HANDOVER_TICK_MS, (clock.monotonic() - memory.handoverAt) / 5));
    const asked = ask(subject).then((answer) => {
      memory.suspectsOutage ||= typeof answer === 'object' && answer.text === '500';
    });
    await endsWithin(clock, HANDOVER_TICK_MS, asked, attempt.signal);
  }

  #try(
    service: Service,
    { id }: Task,
    { timeoutMs, failure: doubt }: ResponseCheck,
  ): Change | undefined {
    const now = this.#components.clock.monotonic();
    const { trials, baseline } = this.#trafficOf(service.id);
    const entry = trials.get(id) ?? {
      trial: new Trial(baseline, { timeoutMs, doubt, outageMs: probeLimits(service).starting }),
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
    const { sendProbe = async () => 'refused' as const } = this.#components;
    return (target) =>
      this.#probes.runAbortable(signal, () =>
        probe((request) => sendProbe(request, signal), target),
      );
  }

  #memoryOf(id: string, { acceptedAnswers }: Service): Memory {
    const startedAt = this.#components.clock.monotonic();
    const memory = this.#memories.get(id) ?? { probes: new ProbeCheck(acceptedAnswers), startedAt };
    this.#memories.set(id, memory);
    return memory;
  }

  #trafficOf(serviceId: string): Traffic {
    const traffic = this.#traffic.get(serviceId) ?? new Traffic();
    this.#traffic.set(serviceId, traffic);
    return traffic;
  }
}
